---
- name: Wait until the ensemble can spare {{ peer_turn }}
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    observers: "{{ peer_plan.observers }}"
    until: "{{ peer_plan.gate }}"
    board: "{{ peer_own.sid if peer_plan.gate == 'spare' else omit }}"
    timeout: "{{ picket_timeout }}"
  # A real run would have started the idle peers by now.
  when: not (ansible_check_mode and peer_plan.boards.values() | selectattr('is_idle') | list | length > 0)
