---
# Runs peer_work on one board, peer_turn, while the others wait. A loop sets the order, because
# the serial keyword cannot follow the plan and cannot be used in a role.
- name: Check that no board has failed
  ansible.builtin.assert:
    that: ansible_play_batch | length == ansible_play_hosts_all | length
    fail_msg: >-
      {{ ansible_play_hosts_all | difference(ansible_play_batch) | join(' and ') }} failed, so no
      more boards will be changed. Fix the problem and run the playbook again.
    quiet: true
  run_once: true

- name: Process {{ peer_turn }}
  ansible.builtin.include_tasks: turn/{{ peer_work }}.yml
  when: inventory_hostname == peer_turn
