---
# After an interruption, the next run finds a serving ensemble, and would leave it without backups.
- name: Record that the daily backups are pending
  picket.cluster.picket_files:
    files:
      - { path: /etc/picket/backups-pending, content: "" }
  when: peer_has_turn and peer_plan.is_new and peer_plan.has_init_backups

# These servers are not serving, so they can all start in parallel.
- name: Install and start the servers that are not serving
  picket.cluster.picket_peer:
    state: started
    plan: "{{ peer_own }}"
    cluster_keys: "{{ peer_keys }}"
    certificates: "{{ peer_certificates }}"
    mqtt_password: "{{ picket_mqtt_password | default(omit) }}"
    mqtt_login: "{{ picket_mqtt_login | default(omit) }}"
  register: peer_started
  when: peer_has_turn

- name: Wait for those servers
  ansible.builtin.import_tasks: turn/wait_until_back.yml
  when: peer_has_turn and peer_own.is_idle
