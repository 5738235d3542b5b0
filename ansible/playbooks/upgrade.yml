---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Upgrade the ensemble without downtime
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: upgrade
  tasks:
    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Upgrade
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: converge

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
