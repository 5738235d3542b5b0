---
- name: Validate picket_reboot
  ansible.builtin.assert:
    that: picket_reboot in ['all', 'required']
    fail_msg: "picket_reboot is {{ picket_reboot }}: it must be all or required."
    quiet: true
  run_once: true

- name: Validate the configuration with the installed version
  ansible.builtin.command: /usr/bin/picket check /etc/picket/zoo.cfg
  when: peer_has_turn
  changed_when: false
  check_mode: false

- name: Enable the server at boot
  ansible.builtin.systemd:
    name: picket
    enabled: true
  when: peer_has_turn

- name: Reboot the boards, one at a time
  ansible.builtin.include_tasks: turn/take.yml
  vars:
    peer_work: reboot
  loop: "{{ peer_plan.turns }}"
  loop_control:
    loop_var: peer_turn
  when: picket_reboot == 'all' or hostvars[peer_turn].peer_found.board.needs_reboot
