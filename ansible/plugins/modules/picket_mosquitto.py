#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Does the work of the role mosquitto in one task, because each task takes seconds on a Pi."""

DOCUMENTATION = r'''
module: picket_mosquitto
short_description: Run Mosquitto as the ensemble's MQTT broker
description:
  - Implements the role C(picket.cluster.mosquitto). Errors refer to that role's variables.
  - Resumes an interrupted run. Never reboots the board or restarts the Picket server.
author: The Picket project
options:
  port:
    description: The port on which the broker listens, on all addresses.
    type: int
    default: 1883
  websockets_port:
    description: The port for MQTT over WebSockets, or empty for none. Excludes I(anonymous).
    type: str
    default: ''
  username:
    description: The user that the servers publish as.
    type: str
    default: 'picket'
  password:
    description: The password of that user. The module fails without one.
    type: raw
  readers:
    description: Users that may only subscribe, as a dictionary from name to password.
    type: raw
    default: {}
  plugs:
    description: Logins for Tasmota and Shelly plugs, as a dictionary from topic to password.
    type: raw
    default: {}
  writers:
    description: Users that may also write znodes, as a dictionary from name to password.
    type: raw
    default: {}
  topic:
    description: The topic prefix of the ensemble.
    type: str
    default: 'picket'
  discovery_prefix:
    description: The discovery prefix of Home Assistant, or empty if it is not used.
    type: str
    default: ''
  anonymous:
    description: Whether clients may subscribe without a password.
    type: bool
    default: false
  persistence:
    description: Whether the broker saves retained messages and sessions to disk.
    type: bool
    default: false
  catch_up:
    description: Whether subscribers may send catch-up requests. By default it is unchanged.
    type: bool
  catch_up_topic:
    description: The topic prefix of catch-up requests, if it differs from I(topic).
    type: str
    default: ''
  floating_address:
    description: The IPv4 address that moves between the brokers, or empty for no failover.
    type: str
    default: ''
  router_id:
    description: The VRRP router ID, or empty for the last number of the floating address.
    type: str
    default: ''
  rank:
    description: The position of this host among the brokers. The lowest takes over first.
    type: int
    default: 0
'''

EXAMPLES = r'''
- name: Run Mosquitto as the ensemble's MQTT broker
  picket.cluster.picket_mosquitto:
    password: "{{ password_from_vault }}"
'''

RETURN = r'''
changes:
  description: The changes that were made, or that would be made in check mode.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import broker
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import carry_out

OPTIONS = {
    'port': {'type': 'int', 'default': 1883},
    'websockets_port': {'type': 'str', 'default': ''},
    'username': {'type': 'str', 'default': 'picket'},
    'password': {'type': 'raw', 'no_log': True},
    'readers': {'type': 'raw', 'default': {}, 'no_log': True},
    'plugs': {'type': 'raw', 'default': {}, 'no_log': True},
    'writers': {'type': 'raw', 'default': {}, 'no_log': True},
    'topic': {'type': 'str', 'default': 'picket'},
    'discovery_prefix': {'type': 'str', 'default': ''},
    'anonymous': {'type': 'bool', 'default': False},
    'persistence': {'type': 'bool', 'default': False},
    'catch_up': {'type': 'bool'},
    'catch_up_topic': {'type': 'str', 'default': ''},
    'floating_address': {'type': 'str', 'default': ''},
    'router_id': {'type': 'str', 'default': ''},
    'rank': {'type': 'int', 'default': 0},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    carry_out(module, lambda changes: broker.set_up(changes, **module.params))


if __name__ == '__main__':
    main()
