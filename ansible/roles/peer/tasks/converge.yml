---
- name: Prepare
  ansible.builtin.import_tasks: prepare.yml

- name: Change the current members
  ansible.builtin.include_tasks: change.yml
  when: peer_plan.change | default(none) is not none

- name: Start
  ansible.builtin.import_tasks: start.yml

- name: Restart the servers with pending changes, one at a time
  ansible.builtin.include_tasks: turn/take.yml
  vars:
    peer_work: restart
  loop: "{{ peer_plan.turns }}"
  loop_control:
    loop_var: peer_turn
  when: hostvars[peer_turn].peer_started.needs_restart | default(false)
