---
# Run chrony, so that the boards agree on the time even without the Internet.
picket_base_clock: true

# Time servers beside those that chrony.conf names.
picket_base_time_servers: []

# Let the hardware watchdog restart a board whose kernel hangs.
picket_base_watchdog: true

# Switch on memory limits and pressure readings in the cmdline.txt of a Pi.
picket_base_cgroups: true

# Keep the system's log in memory. It is then lost at each boot. With false it is kept on the card.
picket_base_journald: true

# How much memory the log may take.
picket_base_journald_size: 32M

# Mount the root file system without access times.
picket_base_noatime: true

# Keep swap off the card, by disabling the swap file of Raspberry Pi OS.
picket_base_swap: true

# Tell the card once a week which blocks are free.
picket_base_fstrim: true

# A partition to mount at /var/lib/picket. It is formatted only if it is blank.
picket_base_partition: ""
