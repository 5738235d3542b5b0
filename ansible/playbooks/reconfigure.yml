---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Change the membership to match the inventory
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: reconfigure
  tasks:
    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Set up the board
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_role | default('voter') != 'gone'

    - name: Reconfigure
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: reconfigure

    - name: Set up the host agent
      ansible.builtin.include_role:
        name: picket.cluster.host
      when: picket_role | default('voter') != 'gone'

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish

    - name: Schedule backups
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: backup_timer
