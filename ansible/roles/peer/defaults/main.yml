---
# The variables of the ensemble as a whole. inventory-sample.ini shows those of a board.

# Has to be set. It keeps the boards of two ensembles apart, and a reset asks for it.
picket_name: ""
# Each board is also NAME.DOMAIN, and those with a registry are isos.DOMAIN.
picket_domain: home.arpa

# Where `npm run package` has put the packages, and the version to take if not the newest.
picket_packages: "{{ inventory_dir }}/packages"
picket_version: ""

# A broker other than that of the group picket_broker.
picket_mqtt_url: ""

# Where backups are put, and the one to restore.
picket_backups: "{{ inventory_dir }}/backups"
picket_backup: ""

# Where a migration leads: picket or zookeeper.
picket_to: picket
# Which boards are rebooted: all, or those on which it is required.
picket_reboot: all

# Seconds that a board may take to boot or catch up, and the ensemble until it can spare a board.
picket_timeout: 300
# Lets an ensemble that can spare no voter stop serving while one restarts.
picket_accept_pause: false
# Lets a reset with --limit erase voters that the other boards cannot do without.
picket_give_up: false
