---
# The playbooks take the known variables from the roles' defaults, so a variable without a default
# is declared in a comment. Those above the heading of the per-board variables must agree among the
# hosts. See picket help reference/ansible.

# Required. Prevents mixing up the boards of two ensembles. A reset prompts for this name.
picket_name: ""
# Each board gets the name NAME.DOMAIN. Boards that run the service registry also get isos.DOMAIN.
picket_domain: home.arpa

# The output directory of `npm run package`, and the version to install (default: the newest).
picket_packages: "{{ inventory_dir }}/packages"
picket_version: ""

# Who may connect: closed or open. By default, a new ensemble is closed, and an existing one keeps
# its mode. A closed one admits its boards, the control node, and the addresses and users below.
picket_access: ""
# Each variable, once it is set, replaces the ensemble's whole list.
# picket_allowed: [192.168.1.20, 192.168.2.0/24]
# picket_users: {NAME: PASSWORD}

# The URL of an MQTT broker to use instead of the one in the group picket_broker.
picket_mqtt_url: ""
# The servers' login at the broker.
# picket_mqtt_username: picket
# picket_mqtt_password: PASSWORD
# The settings of the MQTT bridge. An unset variable writes no key.
# picket_mqtt_topic: picket
# picket_mqtt_include: [/home]
# picket_mqtt_exclude: [/home/private]
# picket_mqtt_public: true
# picket_mqtt_values: true
# picket_mqtt_locks: true
# picket_mqtt_catch_up: true
# picket_mqtt_writable: [/home]
# picket_mqtt_writes_per_minute: 600
# picket_mqtt_login: USER:PASSWORD
# picket_mqtt_home_assistant: true
# picket_mqtt_home_assistant_prefix: homeassistant

# The directory for backups, and the backup file to restore.
picket_backups: "{{ inventory_dir }}/backups"
picket_backup: ""
# The lowest epoch for writes after a restore. With 0, it follows from the backup.
picket_min_epoch: 0

# Daily backups on each board's own disk, as after picket init: true or false. By default, a new
# ensemble has them, and an existing one keeps its setting.
picket_daily_backups: ""

# Change the members without restarts: true or false. By default, a new ensemble has it, and an
# existing one keeps its setting.
picket_dynamic_reconfig: ""
# The super user's USER:PASSWORD, which dynamic reconfiguration needs. By default it is generated.
picket_super_login: ""

# Repair damaged data from the other servers: true or false. By default, a new ensemble has it, and
# an existing one keeps its setting.
picket_repair: ""
# Let the leader keep this many votes on healthy boards: 3, 5 or off. By default it is unchanged.
picket_voters: ""

# Only the playbook secure applies these to an existing ensemble.
# TLS between the servers: off, accept, prefer or require (the default).
picket_cluster_tls: ""
# Raise this number to rotate the cluster key. The first key has version 1.
picket_key_version: ""
# TLS for clients: off, accept (both ports) or require (no plain port). By default it is unchanged.
picket_client_tls: ""
# The port for TLS clients (default: 2281), and the names of the clients that get a certificate.
picket_tls_port: ""
picket_tls_clients: []
# The directory for certificates and CA keys, and Picket's command, both on the control node.
picket_certificates: "{{ inventory_dir }}/certificates"
picket_command: picket

# The migration target: picket or zookeeper.
picket_to: picket
# Which boards to reboot: all, or required (only boards with a pending reboot).
picket_reboot: all

# Seconds to wait for a board to boot, to catch up, or to become safe to take down.
picket_timeout: 300
# Accept downtime during a restart if the ensemble cannot tolerate the loss of a voter.
picket_accept_pause: false
# Allow a reset with --limit to erase voters that the remaining boards need for a quorum.
picket_give_up: false
# The ensemble's name, to reset it without a prompt.
# picket_confirm: kitchen

# Per-board variables

# picket_id: 1
# picket_role: voter
# picket_address: 192.168.1.11
# picket_site: home
# picket_rack: a
# picket_supply: left
# picket_switch: upper
# picket_power: supervisor,board=1
# picket_host_agent: auto
# picket_page: local
# picket_isos_port: 2058
# picket_settings: {maxClientCnxns: 200}
# picket_mqtt_replay_bytes: 1048576
# picket_checkout_config: /home/pi/picket/zoo.cfg

# Turns on scheduled backups into this directory on the board.
picket_backup_timer_dir: ""
picket_backup_timer_keep: 14
# A calendar event of systemd, such as hourly (default: daily).
picket_backup_timer_schedule: ""
# Accept a directory on the data's own file system.
picket_backup_timer_same_disk: false
