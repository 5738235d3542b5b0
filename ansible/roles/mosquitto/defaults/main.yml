---
# The port on which the broker listens, on all addresses.
picket_mqtt_port: 1883

# The user as which the peers publish. Its password, picket_mqtt_password, has to be set.
picket_mqtt_username: picket

# Users that may only subscribe, as {NAME: PASSWORD}.
picket_mqtt_users: {}

# Logins of Tasmota and Shelly plugs, as {TOPIC: PASSWORD}. Each may use only its own topics.
picket_mqtt_plugs: {}

# Whether clients may subscribe without a password.
picket_mqtt_anonymous: false

# Whether the broker saves retained messages and sessions on the card. Picket does not need it: the
# peers publish their state again when they reconnect.
picket_mqtt_persistence: false
