#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""The steps of a backup and of a restore on one board."""

DOCUMENTATION = r'''
module: picket_backup
short_description: Create or restore a backup on a board
description:
  - Used by the role C(picket.cluster.peer), which first checks that the board is in sync or
    that the ensemble is empty. This module does not check that.
author: The Picket project
options:
  step:
    description:
      - C(export) takes a verified backup of the running server, and archives it.
      - C(begin_restore) records that the board was empty, so that an interrupted run can resume.
      - C(import) imports the backup into the stopped server.
    type: str
    required: true
    choices: [export, begin_restore, import]
  reader:
    description: The UID of the user who fetches the backup.
    type: int
  sid:
    description: The server ID.
    type: int
  checksum:
    description: The checksum of the backup to restore.
    type: str
  min_epoch:
    description: The lowest epoch for writes after the restore, or 0.
    type: int
    default: 0
'''

EXAMPLES = r'''
- name: Export the data
  picket.cluster.picket_backup:
    step: export
    reader: 1000
'''

RETURN = r'''
holds:
  description: The znode count, zxid and digest of the backup.
  returned: with C(export)
  type: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.peer import backups, system
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board

NEEDS = {'export': ['reader'], 'begin_restore': ['checksum'], 'import': ['sid', 'checksum']}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            'step': {'type': 'str', 'required': True, 'choices': list(NEEDS)},
            'reader': {'type': 'int'},
            'sid': {'type': 'int'},
            'checksum': {'type': 'str'},
            'min_epoch': {'type': 'int', 'default': 0},
        },
        required_if=[('step', step, needs) for step, needs in NEEDS.items()],
        supports_check_mode=True,
    )
    if module.check_mode:
        module.exit_json(changed=True)
    system.conclude(module, lambda: take(**module.params))


def take(step: str, reader: int, sid: int, checksum: str, min_epoch: int) -> dict:
    if step == 'export':
        return {'changed': True, 'holds': backups.make(Board(), reader)}
    if step == 'begin_restore':
        backups.begin_restore(Board(), checksum)
    else:
        backups.restore(Board(), sid, checksum, min_epoch)
    return {'changed': True}


if __name__ == '__main__':
    main()
