---
- name: Wait for the others
  ansible.builtin.import_tasks: wait_until_spare.yml

- name: Put ZooKeeper in the place of the peer of {{ peer_turn }}
  picket.cluster.picket_leave:
    how: give_back

- name: Wait for the board
  ansible.builtin.import_tasks: wait_until_back.yml
