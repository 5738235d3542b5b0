---
- name: Make sure that there are boards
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

    - name: Set the board up
      ansible.builtin.include_role:
        name: picket.cluster.base
      vars:
        picket_addresses: "{{ peer_plan.addresses }}"
      when: picket_role | default('voter') != 'gone'

    - name: Restore
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: restore

    - name: Run the host
      ansible.builtin.include_role:
        name: picket.cluster.host
      when: picket_role | default('voter') != 'gone'

    - name: Note that the restore is over
      picket.cluster.picket_files:
        files:
          - { path: /etc/picket/restoring.json, state: absent }

    - name: Finish
      ansible.builtin.import_role:
        name: picket.cluster.peer
        tasks_from: finish
