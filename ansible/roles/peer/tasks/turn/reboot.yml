---
- name: Wait for the other servers
  ansible.builtin.import_tasks: wait_until_spare.yml

# systemd stops the server before the network, so a leader can transfer leadership.
- name: Reboot {{ peer_turn }}
  ansible.builtin.reboot:
    reboot_timeout: "{{ picket_timeout }}"

- name: Wait for the board
  ansible.builtin.import_tasks: wait_until_back.yml
