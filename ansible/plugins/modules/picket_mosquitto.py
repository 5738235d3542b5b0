#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Does the work of the role mosquitto in one task, because each task takes seconds on a Pi."""

DOCUMENTATION = r'''
module: picket_mosquitto
short_description: Run Mosquitto as the MQTT broker of the peers
description:
  - Does the work of the role C(picket.cluster.mosquitto). Errors name the variables of that role.
  - Completes a run that was cut off. Never reboots the board, and never restarts the peer.
author: The Picket project
options:
  port:
    description: The port on which the broker listens, on all addresses.
    type: int
    default: 1883
  username:
    description: The user as which the peers publish.
    type: str
    default: 'picket'
  password:
    description: The password of that user. The module refuses to work without one.
    type: raw
  readers:
    description: Users that may only subscribe, as a dictionary from name to password.
    type: raw
    default: {}
  plugs:
    description: Logins of Tasmota and Shelly plugs, as a dictionary from topic to password.
    type: raw
    default: {}
  anonymous:
    description: Whether clients may subscribe without a password.
    type: bool
    default: false
  persistence:
    description: Whether the broker saves retained messages and sessions on the card.
    type: bool
    default: false
'''

EXAMPLES = r'''
- name: Run Mosquitto as the MQTT broker of the peers
  picket.cluster.picket_mosquitto:
    password: "{{ password_from_vault }}"
'''

RETURN = r'''
changes:
  description: What was done, or in check mode what would be done.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import broker
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import carry_out

OPTIONS = {
    'port': {'type': 'int', 'default': 1883},
    'username': {'type': 'str', 'default': 'picket'},
    'password': {'type': 'raw', 'no_log': True},
    'readers': {'type': 'raw', 'default': {}, 'no_log': True},
    'plugs': {'type': 'raw', 'default': {}, 'no_log': True},
    'anonymous': {'type': 'bool', 'default': False},
    'persistence': {'type': 'bool', 'default': False},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    carry_out(module, lambda changes: broker.set_up(changes, **module.params))


if __name__ == '__main__':
    main()
