#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Sets who may connect to the ensemble of this board."""
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import access
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import carry_out

DOCUMENTATION = r'''
module: picket_access
short_description: Set the allowed addresses, the users and the mode of an ensemble
description:
  - Used by the role C(picket.cluster.peer), on one serving board. Errors refer to its variables.
author: The Picket project
options:
  mode:
    description: C(closed), C(open), or empty to leave the mode unchanged.
    type: str
    default: ''
  allowed:
    description: All allowed addresses and networks. By default, none is removed.
    type: list
    elements: str
  control_node:
    description: An address to allow in any case.
    type: str
  users:
    description: All users, as a dictionary from name to password. By default they are unchanged.
    type: raw
'''

EXAMPLES = r'''
- name: Set who may connect
  ansible.builtin.import_role:
    name: picket.cluster.peer
    tasks_from: finish
'''

RETURN = r'''
changes:
  description: The changes that were made, or that would be made in check mode.
  returned: success
  type: list
  elements: str
'''

OPTIONS = {
    'mode': {'type': 'str', 'default': ''},
    'allowed': {'type': 'list', 'elements': 'str'},
    'control_node': {'type': 'str'},
    'users': {'type': 'raw', 'no_log': True},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    carry_out(module, lambda changes: access.set_up(changes, **module.params))


if __name__ == '__main__':
    main()
