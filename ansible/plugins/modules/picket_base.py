#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Does the work of the role base in one task, because each task takes seconds on a Pi."""

DOCUMENTATION = r'''
module: picket_base
short_description: Prepare the system of a board for Picket
description:
  - Does the work of the role C(picket.cluster.base). Errors name the variables of that role.
  - Completes a run that was cut off. Never reboots the board, and never restarts the peer.
author: The Picket project
options:
  clock:
    description: Run chrony, so that the boards agree on the time even without the Internet.
    type: bool
    default: true
  other_boards:
    description: The addresses of the boards that this one compares its clock with.
    type: list
    elements: str
    default: []
  time_servers:
    description: Time servers beside those that chrony.conf names.
    type: list
    elements: str
    default: []
  watchdog:
    description: Let the hardware watchdog restart a board whose kernel hangs.
    type: bool
    default: true
  cgroups:
    description: Switch on memory limits and pressure readings in the cmdline.txt of a Pi.
    type: bool
    default: true
  journald:
    description: Keep the system's log in memory. It is then lost at each boot.
    type: bool
    default: true
  journald_size:
    description: How much memory the log may take.
    type: str
    default: '32M'
  noatime:
    description: Mount the root file system without access times.
    type: bool
    default: true
  swap:
    description: Keep swap off the card, by disabling the swap file of Raspberry Pi OS.
    type: bool
    default: true
  fstrim:
    description: Tell the card once a week which blocks are free.
    type: bool
    default: true
  partition:
    description: A partition to mount at /var/lib/picket. It is formatted only if it is blank.
    type: str
    default: ''
'''

EXAMPLES = r'''
- name: Prepare the system of a board for Picket
  picket.cluster.picket_base:
    partition: /dev/sda1
'''

RETURN = r'''
changes:
  description: What was done, or in check mode what would be done.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import (
    clock,
    flash,
    kernel,
    partition,
)
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import Changes, carry_out

OPTIONS = {
    'clock': {'type': 'bool', 'default': True},
    'other_boards': {'type': 'list', 'elements': 'str', 'default': []},
    'time_servers': {'type': 'list', 'elements': 'str', 'default': []},
    'watchdog': {'type': 'bool', 'default': True},
    'cgroups': {'type': 'bool', 'default': True},
    'journald': {'type': 'bool', 'default': True},
    'journald_size': {'type': 'str', 'default': '32M'},
    'noatime': {'type': 'bool', 'default': True},
    'swap': {'type': 'bool', 'default': True},
    'fstrim': {'type': 'bool', 'default': True},
    'partition': {'type': 'str', 'default': ''},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    carry_out(module, lambda changes: set_up(changes, module.params))


def set_up(changes: Changes, wanted: dict) -> None:
    if wanted['partition']:
        partition.set_up(changes, wanted['partition'])
    flash.set_log_in_memory(changes, wanted['journald'], wanted['journald_size'])
    if wanted['noatime']:
        flash.stop_access_times(changes)
    if wanted['swap']:
        flash.stop_swap_file(changes)
    if wanted['fstrim']:
        flash.trim_weekly(changes)
    if wanted['cgroups']:
        kernel.account_memory(changes)
    kernel.set_watchdog(changes, wanted['watchdog'])
    if wanted['clock']:
        clock.set_up(changes, wanted['other_boards'], wanted['time_servers'])
    else:
        clock.take_back(changes)


if __name__ == '__main__':
    main()
