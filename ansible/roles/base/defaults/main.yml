---
# Run chrony to keep the boards' clocks in sync, even without Internet access.
picket_base_clock: true

# Time servers in addition to those in chrony.conf.
picket_base_time_servers: []

# The boards' addresses by inventory name, for chrony. The playbooks set this.
# picket_addresses: {board1: 192.168.1.11}

# Enable the hardware watchdog, which reboots the board if the kernel hangs.
picket_base_watchdog: true

# Enable memory cgroups and pressure stall information in a Pi's cmdline.txt.
picket_base_cgroups: true

# Keep the system log in memory, where it is lost at each boot. If false, keep it on disk.
picket_base_journald: true

# Maximum memory for the system log.
picket_base_journald_size: 32M

# Mount the root file system with noatime.
picket_base_noatime: true

# Disable the Raspberry Pi OS swap file to reduce SD card wear.
picket_base_swap: true

# Run fstrim weekly to discard unused blocks.
picket_base_fstrim: true

# Turn off Wi-Fi power saving, whose delays cause elections.
picket_base_wifi: true

# A partition to mount at /var/lib/picket. It is formatted only if it is blank.
picket_base_partition: ""
