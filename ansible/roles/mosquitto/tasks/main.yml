---
- name: Set up the Mosquitto MQTT broker
  picket.cluster.picket_mosquitto:
    port: "{{ picket_mqtt_port }}"
    username: "{{ picket_mqtt_username }}"
    password: "{{ picket_mqtt_password | default('') }}"
    readers: "{{ picket_mqtt_users }}"
    plugs: "{{ picket_mqtt_plugs }}"
    anonymous: "{{ picket_mqtt_anonymous }}"
    persistence: "{{ picket_mqtt_persistence }}"
