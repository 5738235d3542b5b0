---
- name: Make sure that there are boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Save the tree while the ensemble serves
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: backup
  tasks:
    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Back up
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: backup
