#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Lets the peer of one board give up the lead, its place in the ensemble, or all that it has."""

DOCUMENTATION = r'''
module: picket_leave
short_description: Transfer leadership, retire or erase a server, or switch back to ZooKeeper
description:
  - Used by the role C(picket.cluster.peer), which first checks that the server is safe to take
    down. This module does not check that.
author: The Picket project
options:
  how:
    description:
      - C(hand_over) transfers leadership if this server is the leader.
      - C(retire) stops the server permanently and moves its data aside.
      - C(give_back) starts the ZooKeeper server that Picket replaced, with Picket's data.
      - C(erase) removes package, configuration and data.
    type: str
    required: true
    choices: [hand_over, retire, give_back, erase]
'''

EXAMPLES = r'''
- name: Transfer leadership
  picket.cluster.picket_leave:
    how: hand_over
'''

RETURN = ''

import os

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.peer import departure, places, system
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board

# For each way: whether it has anything to do on a board, and doing that.
WAYS = {
    'hand_over': (departure.leads, departure.hand_over),
    'retire': (lambda board: bool(board.text), departure.retire),
    'give_back': (lambda _board: os.path.exists(places.FORMER), departure.give_back),
    'erase': (departure.has_anything, departure.erase),
}


def main() -> None:
    module = AnsibleModule(
        argument_spec={'how': {'type': 'str', 'required': True, 'choices': list(WAYS)}},
        supports_check_mode=True,
    )
    system.conclude(module, lambda: leave(module))


def leave(module: AnsibleModule) -> dict:
    is_due, carry_out = WAYS[module.params['how']]
    board = Board()
    changed = is_due(board)
    if changed and not module.check_mode:
        carry_out(board)
    return {'changed': changed}


if __name__ == '__main__':
    main()
