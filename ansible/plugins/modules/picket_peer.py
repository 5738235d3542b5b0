#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Installs, configures and starts the peer of one board."""

DOCUMENTATION = r'''
module: picket_peer
short_description: Install, configure and start the Picket server on a board
description:
  - Used by the role C(picket.cluster.peer), which first checks that the server is safe to take
    down. This module does not check that.
author: The Picket project
options:
  state:
    description:
      - C(checked) validates the planned configuration with the planned version.
      - C(installed) installs the package and files, and leaves the server stopped and disabled.
      - C(started) installs and starts the server, unless a running server may be serving. With
        dynamic reconfiguration, it updates the members in the C(zoo.cfg) of such a server.
      - C(restarted) installs and starts the server unconditionally.
    type: str
    required: true
    choices: [checked, installed, started, restarted]
  plan:
    description: This board's part of the plan.
    type: dict
    required: true
  names:
    description: The lines to be added to C(/etc/hosts). Their names are treated as resolvable.
    type: list
    elements: str
    default: []
  cluster_keys:
    description: The content of each key and login file that the plan names, in base64.
    type: dict
    required: true
  certificates:
    description: The content of each certificate file that the plan names, by path.
    type: dict
    default: {}
  mqtt_password:
    description: The password for the MQTT broker.
    type: str
  mqtt_login:
    description: The digest login that writes over MQTT use, as C(USER:PASSWORD).
    type: str
'''

EXAMPLES = r'''
- name: Start the server
  picket.cluster.picket_peer:
    state: started
    plan: "{{ peer_plan.boards[inventory_hostname] }}"
    cluster_keys: "{{ peer_keys }}"
'''

RETURN = r'''
needs_restart:
  description: Whether the server was left running and differs from the plan.
  returned: with C(started)
  type: bool
'''

import base64
import os

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.peer import (
    installation,
    package,
    places,
    processes,
    system,
)
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board
from ansible_collections.picket.cluster.plugins.module_utils.setup import services

STATES = ['checked', 'installed', 'started', 'restarted']
START_SECONDS = 15


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            'state': {'type': 'str', 'required': True, 'choices': STATES},
            'plan': {'type': 'dict', 'required': True},
            'names': {'type': 'list', 'elements': 'str', 'default': []},
            'cluster_keys': {'type': 'dict', 'required': True, 'no_log': True},
            'certificates': {'type': 'dict', 'default': {}, 'no_log': True},
            'mqtt_password': {'type': 'str', 'no_log': True},
            'mqtt_login': {'type': 'str', 'no_log': True},
        },
        supports_check_mode=True,
    )
    system.conclude(module, lambda: work(module, **module.params))


def work(module: AnsibleModule, state: str, plan: dict, names: list, cluster_keys: dict,
         certificates: dict, mqtt_password: str, mqtt_login: str) -> dict:
    if state == 'started' and plan['is_idle']:
        # A server that fails at every start is alive and silent for a moment each time.
        system.wait_for(lambda: has_state(Board(plan['checkout_config'])), START_SECONDS)
    board = Board(plan['checkout_config'])
    keys = {mark: base64.b64decode(key).decode('utf-8', 'surrogateescape')
            for mark, key in cluster_keys.items()}
    wanted = installation.Installation(board, plan, keys, certificates, mqtt_password, mqtt_login)
    if state == 'checked':
        return check(module, wanted, names)
    # A server that served when the plan was made may only be in an election now.
    is_idle = not board.running or (plan['is_idle'] and board.is_idle())
    if state == 'started' and not is_idle:
        return leave_running(module, wanted)
    diff = [file.diff() for file in wanted.differing_files()] if module._diff else []
    if not module.check_mode:
        if state == 'installed':
            system.switch_off(places.UNIT)
        wanted.install()
        if state != 'installed':
            wanted.start()
    return {'changed': True, 'needs_restart': False, 'diff': diff}


def has_state(board: Board) -> bool:
    return not board.running or board.ask() is not None


def check(module: AnsibleModule, wanted: installation.Installation, names: list) -> dict:
    if module.check_mode and wanted.package:
        module.warn('Check mode does not copy the package, so zoo.cfg was not validated with it.')
    elif module.check_mode and not all(wanted.secrets.values()):
        module.warn('Check mode does not create certificates, so zoo.cfg was not validated.')
    else:
        has_changes = wanted.needs_restart() or wanted.live_files()
        for warning in wanted.check(names) if has_changes else wanted.check_storage():
            module.warn(warning)
    return {'changed': False}


def leave_running(module: AnsibleModule, wanted: installation.Installation) -> dict:
    board = wanted.board
    changed = board.is_foreign or not installation.is_enabled()
    if board.is_foreign and not module.check_mode:
        board.former.keep('noted')
    elif changed and not module.check_mode:
        system.run('systemctl', 'enable', places.UNIT)
    # What an upgrade has left that did not get as far as this board.
    unused = [each for each in package.copies() if each != wanted.package]
    for each in [] if module.check_mode else unused:
        os.remove(each)
    needs_restart = wanted.needs_restart()
    files = [] if needs_restart else wanted.live_files()
    diff = [file.diff() for file in files] if module._diff else []
    for file in [] if module.check_mode else files:
        file.make()
    # Relays change without a restart of the server, and some playbooks lack the role host.
    restarts_host = not needs_restart and processes.is_host_outdated()
    if restarts_host and not module.check_mode:
        services.restart_if_running(places.HOST_UNIT)
    return {'changed': bool(changed or unused or files or restarts_host),
            'needs_restart': needs_restart, 'diff': diff}


if __name__ == '__main__':
    main()
