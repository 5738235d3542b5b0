---
- name: Set up the picket-host service
  picket.cluster.picket_host:
    enabled: "{{ picket_host }}"
    powers_off: "{{ picket_host_powers_off }}"
    reads_gpio: "{{ picket_host_reads_gpio }}"
    supervisor_port: "{{ picket_supervisor_port | default('', true) }}"
