---
# The steps that do not interrupt any server.
- name: Read the cluster keys, the login and the files for new boards
  ansible.builtin.slurp:
    src: "{{ item.file }}"
  delegate_to: "{{ item.board | default(inventory_hostname) }}"
  loop: "{{ peer_plan.key_sources }}"
  register: peer_key_files
  run_once: true
  no_log: true

# The plan decides whether any board gets what is generated here.
- name: Reuse or generate the cluster keys and the login
  ansible.builtin.set_fact:
    peer_keys: >-
      {{ dict(peer_plan.key_sources | map(attribute='mark')
              | zip(peer_key_files.results | map(attribute='content')),
              generated=lookup('ansible.builtin.password', '/dev/null length=44 chars=ascii_letters,digits')
                        | b64encode,
              generated_login=('super:' ~ lookup('ansible.builtin.password',
                                                 '/dev/null length=40 chars=ascii_letters,digits')) | b64encode,
              given_login=picket_super_login | default('', true) | string | b64encode) }}
  run_once: true
  no_log: true

- name: Create certificates
  ansible.builtin.import_tasks: certificates.yml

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
    cluster_keys: "{{ peer_keys }}"
    certificates: "{{ peer_certificates }}"
    mqtt_password: "{{ picket_mqtt_password | default(omit) }}"
    mqtt_login: "{{ picket_mqtt_login | default(omit) }}"
  when: peer_has_turn

- name: Update the host names
  ansible.builtin.import_tasks: names.yml
