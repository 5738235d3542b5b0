---
- name: Make sure that there are boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Move in from ZooKeeper, or back, while the ensemble serves
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: "{{ 'give_back' if picket_to == 'zookeeper' else 'migrate' }}"
  tasks:
    - name: Make sure that picket_to is understood
      ansible.builtin.assert:
        that: picket_to in ['picket', 'zookeeper']
        fail_msg: "picket_to is {{ picket_to }}: it can be picket or zookeeper."
        quiet: true
      run_once: true

    - name: Plan
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: plan

    - name: Set the board up, so that its data partition is there before the data
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_to == 'picket' and picket_base_partition | default('', true) != ''

    - name: Move in
      ansible.builtin.include_role:
        name: picket.cluster.peer
        tasks_from: converge
      when: picket_to == 'picket'

    - name: Move back
      ansible.builtin.include_role:
        name: picket.cluster.peer
        tasks_from: give_back
      when: picket_to == 'zookeeper'

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
