---
- name: Look for the floating address
  ansible.builtin.command:
    argv: [ip, -oneline, address, show, to, "{{ picket_broker_floating_address }}"]
  register: mosquitto_held
  changed_when: false

- name: Check that only one broker holds the floating address
  ansible.builtin.assert:
    that: mosquitto_holders | length < 2
    fail_msg: >-
      {{ mosquitto_holders | join(' and ') }} each hold {{ picket_broker_floating_address }}.
      Allow VRRP (IP protocol 112, to 224.0.0.18) between them, and run the playbook again.
    quiet: true
  vars:
    mosquitto_holders: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('mosquitto_held.stdout', 'defined')
         | selectattr('mosquitto_held.stdout') | map(attribute='inventory_hostname') | list }}
  run_once: true
