---
- name: Add the board names to /etc/hosts
  picket.cluster.picket_names:
    lines: "{{ peer_plan.names[inventory_hostname] }}"
