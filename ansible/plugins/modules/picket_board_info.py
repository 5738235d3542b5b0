#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Says what is on a board, for the plan that the controller makes."""

DOCUMENTATION = r'''
module: picket_board_info
short_description: Gather information about Picket on a board
description:
  - Used by the role C(picket.cluster.peer). Inspects the package, configuration and data, and
    queries the running server (packaged Picket, Picket from a checkout, or Apache ZooKeeper).
author: The Picket project
options:
  checkout_config:
    description: The C(zoo.cfg) of a server from a checkout. Needed if that server is not running.
    type: path
  reads_tree:
    description: Whether to check if the tree holds data. This may open a session, which is a write.
    type: bool
    default: false
  broker:
    description: The host name of an MQTT broker, to check that the board can resolve it.
    type: str
'''

EXAMPLES = r'''
- name: Inspect the board
  picket.cluster.picket_board_info:
  register: found
'''

RETURN = r'''
board:
  description: The state of the board.
  returned: success
  type: dict
'''

import os
import shutil
from typing import Optional

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils import addresses
from ansible_collections.picket.cluster.plugins.module_utils.peer import system
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board

# A server that has just started, or is in an election, must not be taken for one that is out.
PATIENCE_SECONDS = 10


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            'checkout_config': {'type': 'path'},
            'reads_tree': {'type': 'bool', 'default': False},
            'broker': {'type': 'str'},
        },
        supports_check_mode=True,
    )
    system.conclude(module, lambda: look(**module.params))


def look(checkout_config: Optional[str], reads_tree: bool, broker: Optional[str]) -> dict:
    checkout_config = checkout_config or None
    if not (shutil.which('dpkg') and os.path.isdir('/run/systemd/system')):
        raise system.Failure('The board needs dpkg and systemd: use Raspberry Pi OS or Debian')
    board = Board(checkout_config)
    if board.running and board.mode() is None:
        system.wait_for(board.mode, PATIENCE_SECONDS)
        board = Board(checkout_config)
    report = {**board.report(reads_tree), 'resolves_broker': not broker or resolves(broker)}
    return {'changed': False, 'board': report}


def resolves(host: str) -> bool:
    try:
        return bool(addresses.resolve(host, 0, addresses.Deadline(PATIENCE_SECONDS)))
    except addresses.Unreachable:
        return False


if __name__ == '__main__':
    main()
