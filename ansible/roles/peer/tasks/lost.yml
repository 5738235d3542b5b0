---
- name: Ask the members that the inventory does not lead to
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.lost }}"
  register: peer_lost
  run_once: true

- name: Refuse to take a server for lost that still runs
  ansible.builtin.fail:
    msg: >-
      A member still runs at {{ peer_running | join(' and ') }}, where no line of the inventory leads.
      To remove it, keep its line and add picket_role=gone. To replace it, switch it off first.
  vars:
    peer_running: "{{ peer_lost.servers | selectattr('answers') | map(attribute='address') | list }}"
  when: peer_running | length > 0
  run_once: true
