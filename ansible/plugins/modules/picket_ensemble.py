#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Says how an ensemble is, or waits until it is as a play needs it."""

DOCUMENTATION = r'''
module: picket_ensemble
short_description: Look at an ensemble of Picket or ZooKeeper, or wait for it
description:
  - Asks every server how it is, and says whether the ensemble serves, who leads, who is missing.
  - With I(until), waits until the ensemble is as the play needs it, and fails where it does not get
    there.
  - Changes nothing. Asks with the four-letter word C(srvr), which Picket and ZooKeeper always
    answer, and learns more where the leader answers C(brds) or C(mntr).
  - In check mode it does not wait, because what would bring the ensemble there has not been done.
    Only C(until=spare) fails then, because a play asks for that before it changes anything.
version_added: 0.2.0
author: The Picket project
options:
  servers:
    description:
      - All servers of the ensemble, voters and observers, as C(id=host:port).
      - Without a port, 2181 is meant. An IPv6 address stands in brackets.
    type: dict
    required: true
  observers:
    description: The ids of those servers that have no vote.
    type: list
    elements: int
    default: []
  until:
    description:
      - What to wait for. Without it the module only looks.
      - C(answers), the servers run, perhaps without a leader yet.
      - C(serving), one server leads, and a majority of all voters follows it.
      - C(in_sync), the servers have all that was committed when they were asked, and voters vote.
      - C(spare), the voters that are in sync are still a majority of all voters without I(board).
    type: str
    choices: [answers, serving, in_sync, spare]
  board:
    description:
      - The id of a server. C(answers) and C(in_sync) then look at this one alone, and C(spare) asks
        whether the others can do without it.
      - Without it, C(answers) and C(in_sync) mean all servers, and C(spare) any one of them.
    type: int
  timeout:
    description: How many seconds to wait at most.
    type: int
    default: 120
attributes:
  check_mode:
    description: Works in check mode, and does not wait there.
    support: full
  diff_mode:
    description: There is nothing to compare, because nothing is changed.
    support: none
seealso:
  - module: picket.cluster.picket_znode
'''

EXAMPLES = r'''
- name: Look at the ensemble
  picket.cluster.picket_ensemble:
    servers: {1: "board1:2181", 2: "board2:2181", 3: "board3:2181"}
  register: seen

- name: Say how it is
  ansible.builtin.debug:
    msg: "{{ seen.why }}"

- name: Wait until the others can do without this board
  picket.cluster.picket_ensemble:
    servers: {1: "board1:2181", 2: "board2:2181", 3: "board3:2181"}
    until: spare
    board: 2

- name: Wait until server 4, which has no vote, has caught up
  picket.cluster.picket_ensemble:
    servers: {1: "board1", 2: "board2", 3: "board3", 4: "board4"}
    observers: [4]
    until: in_sync
    board: 4
    timeout: 300
'''

RETURN = r'''
servers:
  description: What each server says of itself, in the order of ids.
  returned: always
  type: list
  elements: dict
  contains:
    id: {description: Its id., type: int}
    address: {description: Where it was asked., type: str}
    answers: {description: Whether a server runs there., type: bool}
    mode:
      description: C(leader), C(follower), C(observer), C(standalone), C(read-only); null while it
        serves nobody.
      type: str
    version: {description: Its version., type: str}
    zxid: {description: The last transaction that it has., type: str}
    in_sync: {description: Whether it has all that was committed., type: bool}
    is_picket: {description: Whether it is a Picket., type: bool}
  sample:
    - address: board1:2181
      answers: true
      id: 1
      in_sync: true
      is_picket: true
      mode: leader
      version: 3.9.5-picket-0.3.0
      zxid: "0x100000007"
leader:
  description: The id of the server that leads; null where none does, or more than one.
  returned: always
  type: int
leaders:
  description: The ids of all servers that say that they lead. More than one for long is a split.
  returned: always
  type: list
  elements: int
serving:
  description: Whether one server leads and a majority of all voters follows it.
  returned: always
  type: bool
in_sync:
  description: Whether all servers have all that was committed when they were asked.
  returned: always
  type: bool
missing:
  description: The ids of the servers that do not work in the ensemble.
  returned: always
  type: list
  elements: int
reached:
  description: Whether the ensemble is as I(until) asks.
  returned: with I(until)
  type: bool
why:
  description: The state of the ensemble in sentences.
  returned: always
  type: str
  sample: Server 1 leads, and all 3 servers are in sync.
'''

import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.addresses import (
    BadAddress,
    Deadline,
    parse_address,
)
from ansible_collections.picket.cluster.plugins.module_utils.ensemble import (
    ANSWER_SECONDS,
    Server,
    look,
)
from ansible_collections.picket.cluster.plugins.module_utils.ensemble_text import spare_text, why

PAUSE_SECONDS = 0.5


def main():
    module = AnsibleModule(
        argument_spec={
            'servers': {'type': 'dict', 'required': True},
            'observers': {'type': 'list', 'elements': 'int', 'default': []},
            'until': {'type': 'str', 'choices': ['answers', 'serving', 'in_sync', 'spare']},
            'board': {'type': 'int'},
            'timeout': {'type': 'int', 'default': 120},
        },
        supports_check_mode=True,
    )
    until, board, timeout = (module.params[name] for name in ('until', 'board', 'timeout'))
    if timeout < 1:
        module.fail_json(msg=f'timeout is {timeout}: it has to be at least 1 second')
    try:
        servers = servers_of(module.params['servers'], module.params['observers'], board)
    except BadAddress as error:
        module.fail_json(msg=str(error))
    deadline = Deadline(0 if module.check_mode or until is None else timeout)
    while True:
        ensemble = look(servers, min(ANSWER_SECONDS, timeout))
        is_reached = until is None or reaches(ensemble, until, board)
        if is_reached or deadline.is_over():
            break
        time.sleep(min(PAUSE_SECONDS, deadline.left()))
    result = result_of(ensemble)
    if until == 'spare':
        result['why'] = f'{spare_text(ensemble, board)} {result["why"]}'
    if until is not None:
        result['reached'] = is_reached
    if is_reached:
        module.exit_json(changed=False, **result)
    wanted = f'Waited {timeout} s in vain for {wish(until, board)}.'
    if not module.check_mode:
        module.fail_json(msg=f'{wanted} {result["why"]}', **result)
    if until == 'spare':
        module.fail_json(msg=result['why'], **result)
    module.warn(f'Check mode does not wait for {wish(until, board)}. {result["why"]}')
    module.exit_json(changed=False, **result)


def servers_of(addresses, observers, board):
    """The list of servers by id, or BadAddress with what is wrong in it."""
    servers = []
    for name, address in addresses.items():
        if not (str(name).isascii() and str(name).isdigit()):
            raise BadAddress(f'servers: "{name}" is no id of a server: write {{1: "board1:2181"}}')
        host, port = parse_address(str(address))
        servers.append(Server(int(name), host, port, int(name) in observers))
    if not servers:
        raise BadAddress('servers is empty: name every server as {1: "board1:2181"}')
    known = {server.id for server in servers}
    for option, ids in (('observers', observers), ('board', [] if board is None else [board])):
        unknown = [str(sid) for sid in ids if sid not in known]
        if unknown:
            raise BadAddress(f'{option}: servers has no server with the id {", ".join(unknown)}')
    return sorted(servers, key=lambda server: server.id)


def reaches(ensemble, until, board):
    asked = [server for server in ensemble.servers if board in (None, server.id)]
    if until == 'answers':
        return all(server.answers for server in asked)
    if until == 'in_sync':
        return ensemble.serving and all(ensemble.has_all(server) for server in asked)
    return ensemble.serving if until == 'serving' else ensemble.can_spare(board)


def wish(until, board):
    who = 'all servers' if board is None else f'server {board}'
    return {
        'answers': f'{who} to answer',
        'serving': 'the ensemble to serve',
        'in_sync': f'{who} to be in sync',
        'spare': f'the others to be able to do without {"any one" if board is None else who}',
    }[until]


def result_of(ensemble):
    servers = [
        {
            'id': server.id,
            'address': server.address,
            'answers': server.answers,
            'mode': server.mode,
            'version': server.version,
            'zxid': None if server.mode is None else f'{server.zxid:#x}',
            'in_sync': ensemble.has_all(server),
            'is_picket': server.is_picket,
        }
        for server in ensemble.servers
    ]
    return {
        'servers': servers,
        'leader': ensemble.leader,
        'leaders': ensemble.leaders,
        'serving': ensemble.serving,
        'in_sync': ensemble.in_sync,
        'missing': ensemble.missing,
        'why': why(ensemble),
    }


if __name__ == '__main__':
    main()
