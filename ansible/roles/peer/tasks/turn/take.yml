---
# One board, peer_turn, does peer_work while all others wait. The order comes from a loop, because
# the keyword serial can neither follow the plan nor be used in a role.
- name: Go on only if no board has failed
  ansible.builtin.assert:
    that: ansible_play_batch | length == ansible_play_hosts_all | length
    fail_msg: >-
      {{ ansible_play_hosts_all | difference(ansible_play_batch) | join(' and ') }} dropped out, so no
      further board is touched. Mend that, and run the playbook again.
    quiet: true
  run_once: true

- name: Work on {{ peer_turn }}
  ansible.builtin.include_tasks: turn/{{ peer_work }}.yml
  when: inventory_hostname == peer_turn
