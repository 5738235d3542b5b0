---
# The steps that do not interrupt any server.
- name: Read the cluster key
  ansible.builtin.slurp:
    src: "{{ peer_plan.key.file }}"
  delegate_to: "{{ peer_plan.key.board | default(inventory_hostname) }}"
  register: peer_key_file
  when: peer_plan.key.board is defined
  run_once: true
  no_log: true

- name: Reuse or generate the cluster key
  ansible.builtin.set_fact:
    peer_key: >-
      {{ peer_key_file.content if peer_key_file.content is defined
         else lookup('ansible.builtin.password', '/dev/null length=44 chars=ascii_letters,digits') | b64encode }}
  run_once: true
  no_log: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ peer_own.package_path }}"
    dest: /var/cache/picket/
    mode: "0644"
    directory_mode: "0755"
  when: peer_has_turn and peer_own.package is not none
  diff: false

- name: Validate the configuration with the target version
  picket.cluster.picket_peer:
    state: checked
    names: "{{ peer_plan.names[inventory_hostname] }}"
    plan: "{{ peer_own }}"
    cluster_key: "{{ peer_key }}"
    mqtt_password: "{{ picket_mqtt_password | default(omit) }}"
  when: peer_has_turn

- name: Update the host names
  ansible.builtin.import_tasks: names.yml
