---
# Whether the service picket-host runs, now and after a boot.
picket_host: true

# Install polkit, through which the host shuts its board down before a relay cuts the power.
picket_host_powers_off: "{{ picket_power | default('') is truthy }}"

# Install gpiod and let the host read GPIO lines, for a HAT that reports lost mains.
picket_host_reads_gpio: "{{ 'picket.mainsLost' in picket_settings | default({}, true) }}"

# Set this for each board that is wired to the power supervisor. It has no default.
# picket_supervisor_port: /dev/ttyAMA0
