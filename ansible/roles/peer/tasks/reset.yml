---
- name: Prompt for the ensemble name
  ansible.builtin.pause:
    prompt: >-
      This deletes Picket and all its znodes on {{ ansible_play_hosts | join(', ') }}.
      Type the name of the ensemble to continue
  register: peer_typed
  when: picket_confirm is not defined and not ansible_check_mode

- name: Check the ensemble name
  ansible.builtin.assert:
    that: picket_confirm | default(peer_typed.user_input | default('')) | string | trim == picket_name | string
    fail_msg: >-
      That is not the name of the ensemble (picket_name in the inventory). Nothing was deleted.
      To run without a terminal, pass -e picket_confirm=NAME.
    quiet: true
  when: not ansible_check_mode
  run_once: true

- name: Wait for the voters that --limit excludes
  ansible.builtin.include_tasks: turn/wait_until_spare.yml
  vars:
    peer_turn: "{{ inventory_hostname }}"
  when: peer_has_turn

- name: Remove package, configuration and data
  picket.cluster.picket_leave:
    how: erase

- name: Remove the board names from /etc/hosts
  picket.cluster.picket_names:
    lines: []
