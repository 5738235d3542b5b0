---
- name: Flush
  ansible.builtin.import_tasks: flush.yml

- name: Make sure that the ensemble serves
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    observers: "{{ peer_plan.observers }}"
    until: serving
    timeout: "{{ picket_timeout }}"
  register: peer_ensemble
  when: not ansible_check_mode
  run_once: true

- name: Say how the ensemble is
  ansible.builtin.debug:
    msg: "{{ peer_ensemble.why }} Clients connect to {{ peer_plan.servers.values() | join(',') }}"
  when: not ansible_check_mode
  run_once: true
