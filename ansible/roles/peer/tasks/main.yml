---
- name: Plan
  ansible.builtin.import_tasks: plan.yml

- name: Give every board its peer
  ansible.builtin.import_tasks: converge.yml
