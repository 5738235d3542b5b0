---
- name: Wait until all servers are in sync
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    ca_path: "{{ peer_plan.tls.ca_path | default(omit) }}"
    client_cert: "{{ peer_plan.tls.client_cert | default(omit) }}"
    validate_hostname: false
    observers: "{{ peer_plan.change.observers }}"
    until: in_sync
    timeout: "{{ picket_timeout }}"
  delegate_to: "{{ peer_plan.asker }}"
  run_once: true

- name: Wait until the leaving server is safe to take down
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.servers }}"
    ca_path: "{{ peer_plan.tls.ca_path | default(omit) }}"
    client_cert: "{{ peer_plan.tls.client_cert | default(omit) }}"
    validate_hostname: false
    observers: "{{ peer_plan.change.observers }}"
    until: spare
    board: "{{ peer_plan.change.spare }}"
    timeout: "{{ picket_timeout }}"
  delegate_to: "{{ peer_plan.asker }}"
  when: peer_plan.change.spare is not none
  run_once: true

# The plan has judged the whole change. The command sees only one step, and would refuse to pass
# through four voters in three racks, for example.
- name: Change the members, to {{ peer_plan.rounds[0] }}
  ansible.builtin.command:
    argv: >-
      {{ ['/usr/lib/picket/bin/picket', 'members'] + peer_plan.change.arguments
         + ['--force', '--wait', [picket_timeout | int, 3600] | min ~ 's',
            '--server', peer_plan.servers.values() | join(','),
            '--config', '/etc/picket/zoo.cfg']
         + (['--login-file', '/etc/picket/super-login'] if peer_plan.change.needs_login else []) }}
  changed_when: true
  delegate_to: "{{ peer_plan.change.runner }}"
  run_once: true
