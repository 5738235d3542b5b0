#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402
"""Takes a host out of broker failover."""

DOCUMENTATION = r'''
module: picket_broker_leave
short_description: Stop a host from taking the broker's floating address
description:
  - Removes the failover files of the role C(picket.cluster.mosquitto).
  - Stops keepalived, or reloads it if it has other instances.
  - Keeps Mosquitto, both packages, and a keepalived configuration that the role did not write.
author: The Picket project
options: {}
'''

EXAMPLES = r'''
- name: Leave broker failover
  picket.cluster.picket_broker_leave:
'''

RETURN = r'''
changes:
  description: The changes that were made, or that would be made in check mode.
  returned: success
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.setup import failover
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import carry_out

OPTIONS: dict[str, object] = {}


def main() -> None:
    carry_out(AnsibleModule(argument_spec=OPTIONS, supports_check_mode=True), failover.remove)


if __name__ == '__main__':
    main()
