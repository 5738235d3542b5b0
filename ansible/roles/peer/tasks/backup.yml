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

- name: Copy from the first board that can
  ansible.builtin.include_tasks: backup_from.yml
  loop: "{{ peer_plan.turns }}"
  loop_control:
    loop_var: peer_turn

- name: Make sure that there is a backup
  ansible.builtin.assert:
    that: peer_backup is file
    fail_msg: No board could make a backup. The errors above say why.
    quiet: true
  when: not ansible_check_mode
  run_once: true

- name: Say what was saved
  ansible.builtin.debug:
    msg: "{{ peer_backup }}: {{ peer_exported.holds }}"
  when: peer_saved.rc | default(1) == 0
