---
# Changes nothing. Afterwards every board has peer_found and peer_plan.
- name: Look at the board
  picket.cluster.picket_board_info:
    checkout_config: "{{ picket_checkout_config | default(omit) }}"
    reads_tree: "{{ peer_goal | default('site') == 'restore' }}"
  register: peer_found
  # The plan names such boards, and says how to go on.
  ignore_unreachable: true
  ignore_errors: "{{ peer_goal | default('site') == 'backup' }}"
  any_errors_fatal: false

- name: Compare the boards with the inventory
  picket.cluster.picket_plan:
    goal: "{{ peer_goal | default('site') }}"
    name: "{{ picket_name }}"
    domain: "{{ picket_domain }}"
    packages: "{{ picket_packages }}"
    version: "{{ picket_version }}"
    backup: "{{ picket_backup }}"
    timeout: "{{ picket_timeout }}"
    accept_pause: "{{ picket_accept_pause }}"
    give_up: "{{ picket_give_up }}"
    mqtt_url: "{{ picket_mqtt_url }}"
    mqtt_username: "{{ picket_mqtt_username | default('picket') }}"
    knows_mqtt_password: "{{ picket_mqtt_password is defined }}"
    has_mqtt_password: "{{ picket_mqtt_password | default('', true) != '' }}"
  register: peer_plan
  run_once: true

- name: Make sure that lost boards are off
  ansible.builtin.include_tasks: lost.yml
  when: peer_plan.lost | default({}) | length > 0
