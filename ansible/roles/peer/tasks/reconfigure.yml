---
- name: Change the members
  ansible.builtin.include_tasks: round.yml
  when: peer_plan.rounds | length > 0

- name: Drop the names of boards that have gone
  ansible.builtin.import_tasks: names.yml
