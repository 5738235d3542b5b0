---
- name: Set up the Mosquitto MQTT broker
  picket.cluster.picket_mosquitto:
    port: "{{ picket_mqtt_port }}"
    websockets_port: "{{ picket_mqtt_websockets_port | default('', true) | string }}"
    username: "{{ picket_mqtt_username }}"
    password: "{{ picket_mqtt_password | default('') }}"
    readers: "{{ picket_mqtt_users }}"
    plugs: "{{ picket_mqtt_plugs }}"
    writers: "{{ picket_mqtt_writers }}"
    topic: "{{ picket_mqtt_topic | default('picket', true) }}"
    discovery_prefix: >-
      {{ picket_mqtt_home_assistant_prefix | default('homeassistant', true)
         if picket_mqtt_home_assistant | default(false) | bool else '' }}
    anonymous: "{{ picket_mqtt_anonymous }}"
    persistence: "{{ picket_mqtt_persistence }}"
    catch_up: >-
      {{ mosquitto_planned_topics[0] != '' if mosquitto_planned_topics
         else omit if picket_mqtt_catch_up | default('') in ['', none] else picket_mqtt_catch_up }}
    catch_up_topic: "{{ mosquitto_planned_topics | first | default('') }}"
    floating_address: "{{ picket_broker_floating_address | default('', true) }}"
    router_id: "{{ picket_broker_router_id | default('', true) | string }}"
    rank: "{{ (groups.picket_broker | default([]) + ansible_play_hosts_all).index(inventory_hostname) }}"
  vars:
    # Empty if this run includes no server.
    mosquitto_planned_topics: >-
      {{ groups.picket | default([]) | map('extract', hostvars)
         | selectattr('peer_plan.catch_up_topic', 'defined')
         | map(attribute='peer_plan.catch_up_topic') | list }}

- name: Check the floating address
  ansible.builtin.include_tasks: one_holder.yml
  when: picket_broker_floating_address is truthy and not ansible_check_mode
