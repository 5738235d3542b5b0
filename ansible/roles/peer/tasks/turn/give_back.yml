---
- name: Wait for the other servers
  ansible.builtin.import_tasks: wait_until_spare.yml

- name: Switch back to ZooKeeper on {{ peer_turn }}
  picket.cluster.picket_leave:
    how: give_back

- name: Wait for the board
  ansible.builtin.import_tasks: wait_until_back.yml
