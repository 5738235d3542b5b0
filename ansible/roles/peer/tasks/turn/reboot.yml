---
- name: Wait for the others
  ansible.builtin.import_tasks: wait_until_spare.yml

# systemd stops the peer while the network is still there, so a leader hands over.
- name: Reboot {{ peer_turn }}
  ansible.builtin.reboot:
    reboot_timeout: "{{ picket_timeout }}"

- name: Wait for the board
  ansible.builtin.import_tasks: wait_until_back.yml
