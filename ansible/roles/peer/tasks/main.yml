---
# There are no handlers, and a server's files change only while it is stopped, so an interrupted run
# leaves no pending restart. Only the keys that describe the members change while a server runs.
- name: Plan
  ansible.builtin.import_tasks: plan.yml

- name: Deploy the server on every board
  ansible.builtin.import_tasks: converge.yml
