---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Restore a backup into an empty ensemble
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: restore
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

    - name: Restore
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: restore

    - name: Set up the host agent
      ansible.builtin.include_role:
        name: picket.cluster.host
      when: picket_role | default('voter') != 'gone'

    - name: Mark the restore as complete
      picket.cluster.picket_files:
        files:
          - { path: /etc/picket/restoring.json, state: absent }

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish

    - name: Schedule backups
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: backup_timer
