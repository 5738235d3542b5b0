---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Reboot the boards without downtime
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: reboot
  tasks:
    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Reboot
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: reboot

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
