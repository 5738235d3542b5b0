---
# Whether the host agent (picket-host.service) is running and enabled at boot.
picket_host: true

# Install polkit, which the host agent uses to shut down its board before a relay cuts the power.
picket_host_powers_off: "{{ picket_power | default('') is truthy }}"

# Install gpiod and let the host agent read GPIO lines, for a HAT that reports mains power loss.
picket_host_reads_gpio: "{{ 'picket.mainsLost' in picket_settings | default({}, true) }}"

# Set this for each board that is wired to the power supervisor. It has no default.
# picket_supervisor_port: /dev/ttyAMA0
