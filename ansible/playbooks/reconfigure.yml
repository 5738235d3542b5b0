---
- name: Make sure that there are boards
  ansible.builtin.import_playbook: parts/has_boards.yml

- name: Make the members those of the inventory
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

    - name: Set the board up
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_role | default('voter') != 'gone'

    - name: Reconfigure
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: reconfigure

    - name: Run the host
      ansible.builtin.include_role:
        name: picket.cluster.host
      when: picket_role | default('voter') != 'gone'

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
