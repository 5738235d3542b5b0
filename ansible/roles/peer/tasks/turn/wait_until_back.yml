---
- name: Wait until the server has rejoined and is in sync
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    observers: "{{ peer_plan.observers }}"
    until: in_sync
    board: "{{ peer_own.sid }}"
    timeout: "{{ picket_timeout }}"
  when: not ansible_check_mode
