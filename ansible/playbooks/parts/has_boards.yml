---
# Ansible reports success when a play matches no host, for example when -i is missing.
- name: Check the inventory
  # --limit excludes localhost, so in that case the play itself must fail.
  hosts: "{{ undef(hint=no_boards) if ansible_limit is defined and not groups.picket | default([]) else 'localhost' }}"
  gather_facts: false
  vars:
    no_boards: >-
      There is no board in the group picket. Pass the inventory with -i, list the boards under
      [picket], and save the file as UTF-8 without a byte-order mark.
  tasks:
    - name: Fail if the inventory has no boards
      ansible.builtin.fail:
        msg: "{{ no_boards }}"
      when: groups.picket | default([]) | length == 0
