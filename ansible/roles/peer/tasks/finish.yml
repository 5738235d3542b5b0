---
- name: Flush
  ansible.builtin.import_tasks: flush.yml

- name: Check that the ensemble is serving
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    ca_path: "{{ peer_plan.tls.ca_path | default(omit) }}"
    client_cert: "{{ peer_plan.tls.client_cert | default(omit) }}"
    validate_hostname: false
    observers: "{{ peer_plan.observers }}"
    until: serving
    timeout: "{{ picket_timeout }}"
  register: peer_ensemble
  delegate_to: "{{ peer_plan.asker }}"
  when: not ansible_check_mode
  run_once: true

# The module hides the passwords, and keeps its errors readable, which no_log here would not.
- name: Set who may connect
  picket.cluster.picket_access:
    mode: "{{ peer_plan.access.mode }}"
    allowed: "{{ picket_allowed | default(omit) }}"
    users: "{{ picket_users | default(omit) }}"
    is_closed: "{{ peer_plan.access.is_closed }}"
    server: "{{ peer_plan.addresses[peer_plan.asker] }}"
    boards: "{{ peer_plan.addresses.values() | list }}"
  delegate_to: "{{ peer_plan.asker }}"
  when:
    - peer_plan.access is defined
    - peer_plan.access.is_closed or peer_plan.access.mode or picket_allowed is defined or picket_users is defined
    - not ansible_check_mode or hostvars[peer_plan.asker].peer_found.board.mode is truthy
  run_once: true

- name: Show the ensemble status
  ansible.builtin.debug:
    msg: "{{ peer_ensemble.why }} Clients connect to {{ peer_plan.servers.values() | join(',') }}"
  when: not ansible_check_mode
  run_once: true

- name: Show the TLS settings
  ansible.builtin.debug:
    msg: "{{ peer_plan.protection }}"
  when: not ansible_check_mode and peer_goal | default('site') in ['site', 'restore', 'secure']
  run_once: true

- name: Show the web UI address
  ansible.builtin.debug:
    msg: >-
      {{ 'The web UI is at ' ~ peer_plan.pages | join(' ') if peer_plan.pages
         else 'The web UI is closed to the network. To open it, set picket_page=read or write.' }}
  when: not ansible_check_mode and peer_goal | default('site') == 'site'
  run_once: true

# After a reset or a restore, the MQTT topic may still belong to the previous ensemble.
- name: Check which ensemble owns the MQTT topic
  ansible.builtin.command:
    argv: [/usr/lib/picket/bin/picket, mqtt, status, /etc/picket/zoo.cfg]
  register: peer_topic
  changed_when: false
  failed_when: false
  when:
    - peer_goal | default('site') in ['site', 'restore']
    - peer_own.sid | default('') | string == peer_plan.servers | first
    - "'picket.mqtt.url' in dict(peer_own.settings)"

- name: Show how to take over the MQTT topic
  ansible.builtin.debug:
    msg: "{{ peer_topic.stdout_lines + ['Run that as root on ' ~ inventory_hostname ~ '.'] }}"
  # Exit code 2 with a report: another ensemble owns the topic. Errors go to stderr instead.
  when: peer_topic.rc | default(0) == 2 and peer_topic.stdout | length > 0
