---
- name: Make sure that there are boards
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

    - name: Set the board up
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_role | default('voter') != 'gone'

- name: Set the broker up
  hosts: "{{ groups.picket_broker | default([]) or '!all' }}"
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Run mosquitto
      ansible.builtin.import_role:
        name: picket.cluster.mosquitto

    - name: Flush
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: flush

- name: Make the ensemble serve
  hosts: picket
  become: true
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  vars:
    peer_goal: site
  tasks:
    - name: Give every board its peer
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: converge

    - name: Run the host
      ansible.builtin.include_role:
        name: picket.cluster.host
      when: picket_role | default('voter') != 'gone'

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
