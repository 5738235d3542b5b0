#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Keeps the names of all boards in /etc/hosts."""

DOCUMENTATION = r'''
module: picket_names
short_description: Resolve board names without DNS
description:
  - Manages a block in C(/etc/hosts) and removes the names in that block from all other lines.
  - Also updates the cloud-init template from which some images regenerate that file at boot.
author: The Picket project
options:
  lines:
    description: Lines of the form C(ADDRESS NAME...). An empty list restores the original files.
    type: list
    elements: str
    required: true
'''

EXAMPLES = r'''
- name: Add two boards to /etc/hosts
  picket.cluster.picket_names:
    lines: ["192.168.1.11 board1", "192.168.1.12 board2"]
'''

RETURN = ''

import socket

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils import durable
from ansible_collections.picket.cluster.plugins.module_utils.hosts_file import with_names
from ansible_collections.picket.cluster.plugins.module_utils.peer import system
from ansible_collections.picket.cluster.plugins.module_utils.wanted_file import WantedFile

TEMPLATE = '/etc/cloud/templates/hosts.debian.tmpl'


def main() -> None:
    module = AnsibleModule(
        argument_spec={'lines': {'type': 'list', 'elements': 'str', 'required': True}},
        supports_check_mode=True,
    )
    system.conclude(module, lambda: keep(module.params['lines'], module.check_mode))


def keep(lines: list, is_check: bool) -> dict:
    files = [WantedFile('/etc/hosts', with_names(durable.read_text('/etc/hosts') or '', lines))]
    template = durable.read_text(TEMPLATE)
    if template is not None:
        is_named = any(socket.gethostname() in line.split() for line in lines)
        own = ('{{fqdn}}', '{{hostname}}') if is_named else ()
        files.append(WantedFile(TEMPLATE, with_names(template, lines, own)))
    differing = [file for file in files if file.differs()]
    diff = [file.diff() for file in differing]
    for file in [] if is_check else differing:
        file.make()
    return {'changed': bool(differing), 'diff': diff}


if __name__ == '__main__':
    main()
