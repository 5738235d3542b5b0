---
- name: Finish migrating back on boards where Picket is not serving
  picket.cluster.picket_leave:
    how: give_back
  register: peer_returned
  when: peer_found.board.stage in ['noted', 'exported'] or not peer_found.board.is_running

- name: Wait for those servers
  ansible.builtin.import_tasks: turn/wait_until_back.yml
  when: peer_returned is not skipped

- name: Migrate back to ZooKeeper, one board at a time
  ansible.builtin.include_tasks: turn/take.yml
  vars:
    peer_work: give_back
  loop: "{{ peer_plan.turns }}"
  loop_control:
    loop_var: peer_turn
  when: hostvars[peer_turn].peer_returned is skipped
