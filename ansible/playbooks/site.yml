---
- name: Check that the inventory has boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Prepare the boards
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: site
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

- name: Set up the MQTT broker
  hosts: "{{ groups.picket_broker | default([]) or '!all' }}"
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Set up Mosquitto
      ansible.builtin.import_role:
        name: picket.cluster.mosquitto

    - name: Flush
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: flush

- name: Deploy the ensemble
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: site
  tasks:
    - name: Take former brokers out of failover
      picket.cluster.picket_broker_leave:
      when: peer_found.board.floating_address is truthy and 'picket_broker' not in group_names

    - name: Deploy the server on every board
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: converge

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
