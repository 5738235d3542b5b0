---
# The plan checks only the boards that it has inspected: see supported_releases in guards.py.
- name: Query the members that this run skips
  picket.cluster.picket_ensemble:
    servers: "{{ peer_plan.unseen }}"
    ca_path: "{{ peer_plan.tls.ca_path | default(omit) }}"
    client_cert: "{{ peer_plan.tls.client_cert | default(omit) }}"
    validate_hostname: false
  register: peer_skipped
  delegate_to: "{{ peer_plan.asker }}"
  run_once: true

- name: Fail if one of them runs an unsupported release
  ansible.builtin.fail:
    msg: >-
      This run skips the server at {{ item.address }}, which seems to run a release before 0.8.0,
      so nothing was changed. Stop all servers, and then run picket.cluster.upgrade: see picket
      help reference/ansible#upgrading-from-before-080.
  loop: "{{ peer_skipped.servers | selectattr('answers') | list }}"
  loop_control:
    label: "{{ item.address }}"
  # A server without a leader reports no version.
  when: >-
    (item.version is search('-picket-0[.][0-7][.]') if item.version
     else peer_plan.replaces_unsupported)
  run_once: true
