#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""The steps of a backup and of a restore on one board."""

DOCUMENTATION = r'''
module: picket_backup
short_description: Make a backup on a board, or restore one
description:
  - Part of the role C(picket.cluster.peer), which sees to it that the board is in sync,
    or the ensemble empty. This module does not.
author: The Picket project
options:
  step:
    description:
      - C(export) copies the data of the running server, verifies the copy, and packs it.
      - C(begin_restore) notes that the board was empty, for a run that goes on after this one.
      - C(import) gives the stopped peer the data of the backup.
    type: str
    required: true
    choices: [export, begin_restore, import]
  reader:
    description: The number of the user who fetches the backup.
    type: int
  sid:
    description: The id of the server.
    type: int
  checksum:
    description: That of the backup that is restored.
    type: str
'''

EXAMPLES = r'''
- name: Pack the data
  picket.cluster.picket_backup:
    step: export
    reader: 1000
'''

RETURN = r'''
holds:
  description: Znodes, zxid and digest of the backup.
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
        },
        required_if=[('step', step, needs) for step, needs in NEEDS.items()],
        supports_check_mode=True,
    )
    if module.check_mode:
        module.exit_json(changed=True)
    system.conclude(module, lambda: take(**module.params))


def take(step: str, reader: int, sid: int, checksum: str) -> dict:
    if step == 'export':
        return {'changed': True, 'holds': backups.make(Board(), reader)}
    if step == 'begin_restore':
        backups.begin_restore(Board(), checksum)
    else:
        backups.restore(Board(), sid, checksum)
    return {'changed': True}


if __name__ == '__main__':
    main()
