---
# Ansible would write the arguments of each module into the board's log, settings included.
ansible_no_target_syslog: true

peer_has_turn: "{{ inventory_hostname in peer_plan.turns }}"
peer_own: "{{ peer_plan.boards[inventory_hostname] }}"
