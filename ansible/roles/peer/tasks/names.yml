---
- name: Let the names of the boards lead to them
  picket.cluster.picket_names:
    lines: "{{ peer_plan.names[inventory_hostname] }}"
