---
- name: Change the membership
  ansible.builtin.include_tasks: round.yml
  when: peer_plan.rounds | length > 0

- name: Remove the host names of former members
  ansible.builtin.import_tasks: names.yml
