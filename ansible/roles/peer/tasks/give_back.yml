---
- name: Finish on the boards where no peer serves
  picket.cluster.picket_leave:
    how: give_back
  register: peer_returned
  when: peer_found.board.stage in ['noted', 'exported'] or not peer_found.board.is_running

- name: Wait for them
  ansible.builtin.import_tasks: turn/wait_until_back.yml
  when: peer_returned is not skipped

- name: Go back to ZooKeeper, one board at a time
  ansible.builtin.include_tasks: turn/take.yml
  vars:
    peer_work: give_back
  loop: "{{ peer_plan.turns }}"
  loop_control:
    loop_var: peer_turn
  when: hostvars[peer_turn].peer_returned is skipped
