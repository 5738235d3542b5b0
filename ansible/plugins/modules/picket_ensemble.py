#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Says how an ensemble is, or waits until it is as a play needs it."""

DOCUMENTATION = r'''
module: picket_ensemble
short_description: Query or wait for a Picket or ZooKeeper ensemble
description:
  - Queries every server and reports whether the ensemble is serving, which server is the leader,
    and which servers are missing.
  - With I(until), waits until the ensemble reaches that state, and fails on timeout.
  - Makes no changes. Uses the four-letter word C(srvr), which Picket and ZooKeeper always allow,
    and gets more detail if the leader allows C(brds) or C(mntr).
  - Does not wait in check mode, because earlier tasks have not made their changes. Only
    C(until=spare) can fail in check mode, because a play checks it before making changes.
version_added: 0.2.0
author: The Picket project
options:
  servers:
    description:
      - All servers of the ensemble, voters and observers, as C(id=host:port).
      - The default port is 2181. Put IPv6 addresses in brackets.
    type: dict
    required: true
  observers:
    description:
      - The IDs of the observers (non-voting servers).
      - With automatic voters, the roles that the leader reports take precedence.
    type: list
    elements: int
    default: []
  until:
    description:
      - The state to wait for. If omitted, the module only reports the current state.
      - C(answers) means that the servers are running, with or without a leader.
      - C(serving) means that there is one leader with a quorum of voters.
      - C(in_sync) means that the servers have every transaction that was committed at the time of
        the query, and that the voters can vote.
      - C(spare) means that the voters that are in sync still form a quorum without I(board).
    type: str
    choices: [answers, serving, in_sync, spare]
  board:
    description:
      - A server ID. C(answers) and C(in_sync) then check only this server, and C(spare) checks
        whether it is safe to take down.
      - If omitted, C(answers) and C(in_sync) check all servers, and C(spare) checks whether any one
        server is safe to take down.
    type: int
  timeout:
    description: The maximum time to wait, in seconds.
    type: int
    default: 120
  use_tls:
    description: Connect with TLS. The default is true if I(ca_path) or I(client_cert) is set.
    type: bool
    version_added: 0.3.0
  ca_path:
    description: A PEM file with the CAs of the servers. The default is the system's CAs.
    type: path
    version_added: 0.3.0
  client_cert:
    description: A PEM file with the client's certificate, and its key unless I(client_key) is set.
    type: path
    version_added: 0.3.0
  client_key:
    description: A PEM file with the client's key.
    type: path
    version_added: 0.3.0
  client_key_password:
    description: The password of an encrypted key.
    type: str
    version_added: 0.3.0
  validate_hostname:
    description: Whether a server's certificate must name the host. Its CA is always checked.
    type: bool
    default: true
    version_added: 0.3.0
attributes:
  check_mode:
    description: Runs in check mode, but does not wait.
    support: full
  diff_mode:
    description: The module makes no changes, so there is no diff.
    support: none
seealso:
  - module: picket.cluster.picket_znode
'''

EXAMPLES = r'''
- name: Query the ensemble
  picket.cluster.picket_ensemble:
    servers: {1: "board1:2181", 2: "board2:2181", 3: "board3:2181"}
  register: seen

- name: Show its status
  ansible.builtin.debug:
    msg: "{{ seen.why }}"

- name: Wait until server 2 is safe to take down
  picket.cluster.picket_ensemble:
    servers: {1: "board1:2181", 2: "board2:2181", 3: "board3:2181"}
    until: spare
    board: 2

- name: Wait until server 4, an observer, has caught up
  picket.cluster.picket_ensemble:
    servers: {1: "board1", 2: "board2", 3: "board3", 4: "board4"}
    observers: [4]
    until: in_sync
    board: 4
    timeout: 300
'''

RETURN = r'''
servers:
  description: The status that each server reports, ordered by ID.
  returned: always
  type: list
  elements: dict
  contains:
    id: {description: The server ID., type: int}
    address: {description: The address that was queried., type: str}
    answers: {description: Whether the server responded., type: bool}
    mode:
      description: C(leader), C(follower), C(observer), C(standalone) or C(read-only); null if the
        server is not serving.
      type: str
    version: {description: The server version., type: str}
    zxid: {description: The zxid of the server's last transaction., type: str}
    in_sync: {description: Whether the server has all committed transactions., type: bool}
    is_picket: {description: Whether the server runs Picket., type: bool}
  sample:
    - address: board1:2181
      answers: true
      id: 1
      in_sync: true
      is_picket: true
      mode: leader
      version: 3.9.5-picket-0.9.0
      zxid: "0x100000007"
leader:
  description: The ID of the leader; null if there is no leader or more than one.
  returned: always
  type: int
leaders:
  description: The IDs of all servers that claim to be leader. If more than one persists, the
    ensemble has a split brain.
  returned: always
  type: list
  elements: int
serving:
  description: Whether there is one leader with a quorum of voters.
  returned: always
  type: bool
in_sync:
  description: Whether all servers have every transaction committed at the time of the query.
  returned: always
  type: bool
missing:
  description: The IDs of the servers that are not participating in the ensemble.
  returned: always
  type: list
  elements: int
reached:
  description: Whether the ensemble reached the state given in I(until).
  returned: with I(until)
  type: bool
why:
  description: A human-readable description of the ensemble's state.
  returned: always
  type: str
  sample: Server 1 is the leader, and all 3 servers are in sync.
'''

import time
from dataclasses import replace

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils import tls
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
            **tls.OPTIONS,
        },
        supports_check_mode=True,
    )
    until, board, timeout = (module.params[name] for name in ('until', 'board', 'timeout'))
    if timeout < 1:
        module.fail_json(msg=f'timeout is {timeout}: it must be at least 1 second')
    try:
        servers = servers_of(module.params['servers'], module.params['observers'], board)
        context = tls.context_of(module.params)
    except (BadAddress, tls.BadTlsOption) as error:
        module.fail_json(msg=str(error))
    servers = [replace(server, tls=context) for server in servers]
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
    wanted = f'Timed out after {timeout} s waiting for {wish(until, board)}.'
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
            raise BadAddress(f'servers: "{name}" is not a server ID: write {{1: "board1:2181"}}')
        host, port = parse_address(str(address))
        servers.append(Server(int(name), host, port, int(name) in observers))
    if not servers:
        raise BadAddress('servers is empty: list every server, as in {1: "board1:2181"}')
    known = {server.id for server in servers}
    for option, ids in (('observers', observers), ('board', [] if board is None else [board])):
        unknown = [str(sid) for sid in ids if sid not in known]
        if unknown:
            raise BadAddress(f'{option}: servers has no entry with the ID {", ".join(unknown)}')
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
        'answers': f'{who} to respond',
        'serving': 'the ensemble to serve',
        'in_sync': f'{who} to be in sync',
        'spare': f'{"any one server" if board is None else who} to be safe to take down',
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
