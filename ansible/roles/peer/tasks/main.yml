---
- name: Plan
  ansible.builtin.import_tasks: plan.yml

- name: Deploy the server on every board
  ansible.builtin.import_tasks: converge.yml
