#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
# Ansible requires the documentation before the imports.
# ruff: noqa: E402
"""Turns a board's scheduled backups on or off."""

DOCUMENTATION = r'''
module: picket_backup_timer
short_description: Schedule backups of a board's server
description:
  - Used by the role C(picket.cluster.peer). Errors refer to that role's variables.
  - Takes a backup whenever the settings change. Never restarts the Picket server.
author: The Picket project
options:
  directory:
    description: The directory for the backups. If it is empty, the timer is turned off.
    type: str
    default: ''
  keep:
    description: How many backups of the ensemble to keep.
    type: str
    default: '14'
  schedule:
    description: A calendar event of systemd. If it is empty, the package's schedule applies.
    type: str
    default: ''
  same_disk:
    description: Accept a directory on the data's own file system.
    type: bool
    default: false
  use_default:
    description: Without a directory, give a board without settings the backups of C(picket init).
    type: bool
    default: false
  remove_default:
    description: Without a directory, also turn off the backups of C(picket init).
    type: bool
    default: false
'''

EXAMPLES = r'''
- name: Back up to a USB stick every day
  picket.cluster.picket_backup_timer:
    directory: /mnt/backup/picket
'''

RETURN = r'''
changes:
  description: The changes that were made, or that would be made in check mode.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.peer import places
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board
from ansible_collections.picket.cluster.plugins.module_utils.setup import backup_timer
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import Changes, carry_out
from ansible_collections.picket.cluster.plugins.module_utils.wanted_file import WantedFile

OPTIONS = {
    'directory': {'type': 'str', 'default': ''},
    'keep': {'type': 'str', 'default': '14'},
    'schedule': {'type': 'str', 'default': ''},
    'same_disk': {'type': 'bool', 'default': False},
    'use_default': {'type': 'bool', 'default': False},
    'remove_default': {'type': 'bool', 'default': False},
}


def main() -> None:
    module = AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True)
    wanted = backup_timer.Wanted(*(module.params[name] for name in backup_timer.Wanted._fields))
    carry_out(module, lambda changes: set_up(changes, wanted, module.params))


def set_up(changes: Changes, wanted: backup_timer.Wanted, options: dict[str, bool]) -> None:
    if wanted.directory:
        backup_timer.set_up(changes, wanted)
    else:
        backup_timer.take_back(changes, Board().data.data_dir, options['remove_default'])
        if options['use_default']:
            backup_timer.set_up_default(changes)
    changes.write(WantedFile(places.BACKUPS_PENDING, state='absent'))


if __name__ == '__main__':
    main()
