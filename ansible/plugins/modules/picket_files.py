#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Writes several files in one task, so that a power cut leaves none of them empty."""

DOCUMENTATION = r'''
module: picket_files
short_description: Write files so that they survive a power cut
description:
  - Flushes each file to disk before renaming it into place, unlike C(copy) and C(template).
  - Creates missing parent directories.
author: The Picket project
options:
  files:
    description: The files, in the order in which they are written.
    type: list
    elements: dict
    required: true
    suboptions:
      path: {description: The path of the file., type: path, required: true}
      content: {description: The content of the file., type: str}
      state:
        description: The desired state of the path.
        type: str
        choices: [file, directory, absent]
        default: file
      owner: {description: The owner. Unchanged if omitted., type: str}
      group: {description: The group. Unchanged if omitted., type: str}
      mode: {description: 'The mode, such as "0644". Unchanged if omitted.', type: str}
      secret:
        description: Whether to hide the content from C(--diff). Also set C(no_log) on the task.
        type: bool
        default: false
'''

EXAMPLES = r'''
- name: Keep the log in memory
  picket.cluster.picket_files:
    files:
      - path: /etc/systemd/journald.conf.d/volatile.conf
        content: "[Journal]\nStorage=volatile\n"
'''

RETURN = r'''
changed_paths:
  description: The paths that differed from the desired state.
  returned: always
  type: list
  elements: str
'''

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.picket.cluster.plugins.module_utils.wanted_file import WantedFile

FILE = {
    'path': {'type': 'path', 'required': True},
    'content': {'type': 'str'},
    'state': {'type': 'str', 'choices': ['file', 'directory', 'absent'], 'default': 'file'},
    'owner': {'type': 'str'},
    'group': {'type': 'str'},
    'mode': {'type': 'str'},
    'secret': {'type': 'bool', 'default': False, 'no_log': False},
}


def main() -> None:
    files = {'type': 'list', 'elements': 'dict', 'required': True, 'options': FILE}
    module = AnsibleModule(
        argument_spec={'files': {**files, 'required_if': [('state', 'file', ['content'])]}},
        supports_check_mode=True,
    )
    changed, diffs = [], []
    for file in (WantedFile(**each) for each in module.params['files']):
        try:
            if file.differs():
                changed.append(file.path)
                diffs.append(file.diff())
                if not module.check_mode:
                    file.make()
        except (OSError, KeyError, ValueError) as error:
            module.fail_json(msg=f'{file.path} cannot be written: {error}')
    module.exit_json(changed=bool(changed), changed_paths=changed, diff=diffs)


if __name__ == '__main__':
    main()
