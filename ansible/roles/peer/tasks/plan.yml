---
# Makes no changes. Sets peer_found and peer_plan on every board.
- name: Inspect the board
  picket.cluster.picket_board_info:
    checkout_config: "{{ picket_checkout_config | default(omit) }}"
    reads_tree: "{{ peer_goal | default('site') == 'restore' }}"
    broker: >-
      {{ '' if not peer_broker or peer_broker in groups.picket | default([]) else
         hostvars[peer_broker].picket_address | default('', true)
         or hostvars[peer_broker].ansible_host | default(peer_broker, true) }}
  vars:
    peer_broker: "{{ (groups.picket_broker | default([]) + ['']) | first }}"
  register: peer_found
  # The next task reports unreachable and failed boards, and explains how to proceed.
  ignore_unreachable: true
  ignore_errors: true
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
    knows_mqtt_login: "{{ picket_mqtt_login is defined }}"
    dynamic_reconfig: "{{ picket_dynamic_reconfig }}"
    has_super_login: "{{ picket_super_login | default('', true) != '' }}"
    daily_backups: "{{ picket_daily_backups }}"
    repair: "{{ picket_repair }}"
    voters: "{{ picket_voters }}"
    access: "{{ picket_access }}"
    has_lists: "{{ picket_allowed is defined or picket_users is defined }}"
    cluster_tls: "{{ picket_cluster_tls }}"
    key_version: "{{ picket_key_version }}"
    client_tls: "{{ picket_client_tls }}"
    tls_port: "{{ picket_tls_port }}"
    tls_clients: "{{ picket_tls_clients }}"
    certificates: "{{ picket_certificates }}"
  register: peer_plan
  run_once: true

- name: Check that lost boards are powered off
  ansible.builtin.include_tasks: lost.yml
  when: peer_plan.lost | default({}) | length > 0

- name: Check the release of the skipped boards
  ansible.builtin.include_tasks: skipped.yml
  when: peer_plan.unseen | default({}) | length > 0
