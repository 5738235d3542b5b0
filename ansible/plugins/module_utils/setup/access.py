"""Applies the inventory's addresses, users and mode with the commands of a serving board."""
import json
import subprocess
from typing import Any, Optional

from ..peer import places
from ..peer.system import Failure
from .changes import Changes


def set_up(changes: Changes, mode: str, allowed: Optional[list[str]], control_node: Optional[str],
           users: Any) -> None:
    """Adds before it closes or removes, so that an interrupted run locks out no wanted client."""
    passwords = None if users is None else _checked_users(users)
    dry_run = ['--dry-run'] if changes.check_mode else []

    def change(variable: str, command: str, *arguments: str, password: str = '') -> dict[str, Any]:
        options = ['--password-file', '-'] if password else []
        report = _picket(variable, [*command.split(), *options, *dry_run], arguments, password)
        if report['changed']:
            changes.make(' '.join(['picket', command, *arguments]), lambda: None)
        return report

    entries = ' '.join([*(allowed or ()), control_node or '']).split()
    wanted = change('picket_allowed', 'allow', *entries)['entries'] if entries else []
    for name, password in (passwords or {}).items():
        change(f'picket_users.{name}', 'user add', name, password=password)
    found = _picket('picket_access', ['access']) if mode else {}
    # A backup has the record, but not the key.
    if mode and (found['mode'] != mode or found['isRecorded'] != (mode == 'closed')):
        command = ['access', *(['close', '--yes'] if mode == 'closed' else ['open'])]
        changes.make(' '.join(['picket', *command]), lambda: _picket('picket_access', command))
    if allowed is not None:
        present = _picket('picket_allowed', ['allow'])['allowed']
        if others := [it for it in present if it not in wanted]:
            change('picket_allowed', 'allow --remove', *others)
    if passwords is not None:
        for user in _picket('picket_users', ['user', 'list'])['users']:
            # A JAAS file belongs to whoever wrote it.
            if user['name'] not in passwords and user['isStored']:
                change('picket_users', 'user remove', user['name'])


def _checked_users(users: Any) -> dict[str, str]:
    """No message quotes a password."""
    if users == '{}':
        return {}
    if not isinstance(users, dict):
        raise Failure('picket_users is not a dictionary: write it as {"NAME": "PASSWORD"}, '
                      'without quotes around the braces')
    for name, password in users.items():
        if not (isinstance(password, str) and password and password.isprintable()):
            raise Failure(f'picket_users.{name} must be a password on one line, in quotes')
    return users


def _picket(variable: str, command: list[str], arguments: tuple[str, ...] = (),
            stdin: str = '') -> dict[str, Any]:
    done = subprocess.run(
        [places.PROGRAM, *command, '--json', '--config', places.CONFIG, '--', *arguments],
        input=stdin, capture_output=True, encoding='utf-8', errors='replace', check=False)
    if done.returncode != 0:
        raise Failure(f'{variable} could not be applied: {done.stderr.strip()}')
    return dict(json.loads(done.stdout))
