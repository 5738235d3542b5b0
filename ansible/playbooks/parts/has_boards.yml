---
# Ansible ends with success where a play matches no host, as after a forgotten -i.
- name: Look at the inventory
  # --limit leaves localhost out, so then the play itself has to fail.
  hosts: "{{ undef(hint=no_boards) if ansible_limit is defined and not groups.picket | default([]) else 'localhost' }}"
  gather_facts: false
  vars:
    no_boards: >-
      There is no board in the group picket. Name the inventory with -i, list the boards below [picket],
      and save it as UTF-8 without a byte-order mark.
  tasks:
    - name: Refuse an inventory without boards
      ansible.builtin.fail:
        msg: "{{ no_boards }}"
      when: groups.picket | default([]) | length == 0
