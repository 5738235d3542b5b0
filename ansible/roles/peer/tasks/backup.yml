---
- name: Choose the name of the backup
  ansible.builtin.set_fact:
    peer_backup: >-
      {{ [lookup('ansible.builtin.env', 'PWD'), picket_backups | expanduser,
          picket_name ~ now(utc=true, fmt='-%Y%m%d-%H%M%S.tar.gz')] | path_join }}
  run_once: true

- name: Make the directory for backups, closed to others
  ansible.builtin.file:
    path: "{{ peer_backup | dirname }}"
    state: directory
    mode: "0700"
  when: peer_backup | dirname is not directory
  delegate_to: localhost
  vars:
    ansible_become: false
  run_once: true

- name: Let one board step aside
  ansible.builtin.include_tasks: turn/take.yml
  vars:
    peer_work: backup
    peer_turn: "{{ peer_plan.turns[0] }}"
