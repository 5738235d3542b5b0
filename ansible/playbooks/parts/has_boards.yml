---
# Ansible ends with success where a play matches no host, as after a forgotten -i.
- name: Look at the inventory
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Refuse an inventory without boards
      ansible.builtin.fail:
        msg: There is no board in the group picket. Name the inventory with -i, and list the boards below [picket].
      when: groups.picket | default([]) | length == 0
