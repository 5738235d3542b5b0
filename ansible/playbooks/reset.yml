---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Remove Picket and its data
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: reset
  tasks:
    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Reset
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: reset
