---
# The port on which the broker listens, on all addresses.
picket_mqtt_port: 1883

# A port for MQTT over WebSockets, such as 9001. Cannot be combined with picket_mqtt_anonymous.
picket_mqtt_websockets_port: ""

# The user that the servers publish as. Its password, picket_mqtt_password, is required.
picket_mqtt_username: picket

# Users that may only subscribe, as {NAME: PASSWORD}.
picket_mqtt_users: {}

# Users that may also write to the znodes in picket_mqtt_writable, as {NAME: PASSWORD}.
picket_mqtt_writers: {}

# Logins for Tasmota and Shelly plugs, as {TOPIC: PASSWORD}. Each may use only its own topics.
picket_mqtt_plugs: {}

# Whether clients may subscribe without a password. A closed ensemble then needs picket_mqtt_public.
picket_mqtt_anonymous: false

# Whether the broker saves retained messages and sessions to disk. Picket does not need this: the
# servers republish their state when they reconnect.
picket_mqtt_persistence: false

# An unused IPv4 address that moves between the hosts in picket_broker.
# See picket help use/mqtt-failover.
picket_broker_floating_address: ""

# The VRRP router ID, from 1 to 255 (default: the last number of the floating address).
picket_broker_router_id: ""
