---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Migrate from or back to ZooKeeper without downtime
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: "{{ 'give_back' if picket_to == 'zookeeper' else 'migrate' }}"
  tasks:
    - name: Validate picket_to
      ansible.builtin.assert:
        that: picket_to in ['picket', 'zookeeper']
        fail_msg: "picket_to is {{ picket_to }}: it must be picket or zookeeper."
        quiet: true
      run_once: true

    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Set up the board and its data partition before migrating
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_to == 'picket' and picket_base_partition | default('', true) != ''

    - name: Migrate to Picket
      ansible.builtin.include_role:
        name: picket.cluster.peer
        tasks_from: converge
      when: picket_to == 'picket'

    - name: Migrate back to ZooKeeper
      ansible.builtin.include_role:
        name: picket.cluster.peer
        tasks_from: give_back
      when: picket_to == 'zookeeper'

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
