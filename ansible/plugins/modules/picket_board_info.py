#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Says what is on a board, for the plan that the controller makes."""

DOCUMENTATION = r'''
module: picket_board_info
short_description: Find out what a board has of Picket
description:
  - Part of the role C(picket.cluster.peer). Reads package, configuration and data of the board, and
    asks the server that runs there, be it a packaged peer, one from a checkout, or Apache's.
author: The Picket project
options:
  checkout_config:
    description: The C(zoo.cfg) of a peer from a checkout, for the case that it does not run.
    type: path
  reads_tree:
    description: Whether to find out if the tree holds data. That may open a session, which writes.
    type: bool
    default: false
'''

EXAMPLES = r'''
- name: Look at the board
  picket.cluster.picket_board_info:
  register: found
'''

RETURN = r'''
board:
  description: What was found.
  returned: success
  type: dict
'''

import os
import shutil
from typing import Optional

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.peer import system
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board

# A server that has just started, or is in an election, must not be taken for one that is out.
PATIENCE_SECONDS = 10


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            'checkout_config': {'type': 'path'},
            'reads_tree': {'type': 'bool', 'default': False},
        },
        supports_check_mode=True,
    )
    params = module.params
    system.conclude(module, lambda: look(params['checkout_config'] or None, params['reads_tree']))


def look(checkout_config: Optional[str], reads_tree: bool) -> dict:
    if not (shutil.which('dpkg') and os.path.isdir('/run/systemd/system')):
        raise system.Failure('The board needs dpkg and systemd: use Raspberry Pi OS or Debian')
    board = Board(checkout_config)
    if board.running and board.mode() is None:
        system.wait_for(board.mode, PATIENCE_SECONDS)
        board = Board(checkout_config)
    return {'changed': False, 'board': board.report(reads_tree)}


if __name__ == '__main__':
    main()
