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

    # A directory of the inventory may not be mounted on a new board yet, so site schedules that.
    - name: Give new boards the daily backups of picket init
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: backup_timer
      when:
        - peer_plan.has_init_backups | default(false)
        - not picket_backup_timer_dir | default('', true)
