#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Does the work of the role host in one task, because each task takes seconds on a Pi."""

DOCUMENTATION = r'''
module: picket_host
short_description: Run the host agent, which monitors a board's server and power
description:
  - Implements the role C(picket.cluster.host). Errors refer to that role's variables.
  - Resumes an interrupted run. Never reboots the board or restarts the Picket server.
author: The Picket project
options:
  enabled:
    description: Whether the service is running and enabled at boot.
    type: bool
    default: true
  powers_off:
    description: Install polkit, which the host agent uses to shut down its board.
    type: bool
    default: false
  reads_gpio:
    description: Install gpiod and let the host agent read GPIO lines.
    type: bool
    default: false
  supervisor_port:
    description: The serial port to reserve for the power supervisor.
    type: str
    default: ''
'''

EXAMPLES = r'''
- name: Run the host agent, which monitors a board's server and power
  picket.cluster.picket_host:
    supervisor_port: /dev/ttyAMA0
'''

RETURN = r'''
changes:
  description: The changes that were made, or that would be made in check mode.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import host_service
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import Changes, carry_out

OPTIONS = {
    'enabled': {'type': 'bool', 'default': True},
    'powers_off': {'type': 'bool', 'default': False},
    'reads_gpio': {'type': 'bool', 'default': False},
    'supervisor_port': {'type': 'str', 'default': ''},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    carry_out(module, lambda changes: set_up(changes, **module.params))


def set_up(changes: Changes, enabled: bool, **needs: object) -> None:
    if enabled:
        host_service.set_up(changes, **needs)
    else:
        host_service.take_back(changes)


if __name__ == '__main__':
    main()
