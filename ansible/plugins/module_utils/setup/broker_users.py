"""Mosquitto's files of passwords and rights.

The passwords are hashed here, because mosquitto_passwd takes them from a command line or a file,
and gives a different result each time.
"""
import base64
import hashlib
import os
import re
from typing import Any

from ..peer.system import Failure

# What mosquitto_passwd of version 2.0 uses.
ITERATIONS = 101
SALT_BYTES = 12


def checked_users(username: str, password: Any, readers: Any) -> dict[str, str]:
    """All users with their passwords. No message quotes a password."""
    if not isinstance(readers, dict):
        raise Failure('picket_mqtt_users is no dictionary: write it as {NAME: PASSWORD}')
    if username in readers:
        raise Failure(f'picket_mqtt_users has "{username}", the user of the peers: rename it')
    _check_name('picket_mqtt_username', username)
    _check_password('picket_mqtt_password', password)
    for name, secret in readers.items():
        _check_name('a name in picket_mqtt_users', name)
        _check_password(f'picket_mqtt_users.{name}', secret)
    return {username: password, **readers}


def password_file(users: dict[str, str], present: str) -> str:
    """Keeps the lines of the present file that are still right."""
    salts = dict(re.findall(r'(?m)^([^:\n]+):\$7\$\d+\$([A-Za-z0-9+/]{16})\$', present))
    lines = []
    for name, password in sorted(users.items()):
        line = _line(name, password, base64.b64decode(salts.get(name, '')))
        is_right = line in present.splitlines(keepends=True)
        lines.append(line if is_right else _line(name, password, os.urandom(SALT_BYTES)))
    return ''.join(lines)


def rights_file(writer: str, users: dict[str, str]) -> str:
    """Only the peers publish, so that nobody can forge what they report."""
    # Lines before the first user are for anonymous clients, where those are let in.
    lines = ['topic read #']
    for name in sorted(users):
        right = 'readwrite' if name == writer else 'read'
        lines += ['', f'user {name}', f'topic {right} #', 'topic read $SYS/#']
    return '\n'.join(lines) + '\n'


def _line(name: str, password: str, salt: bytes) -> str:
    digest = hashlib.pbkdf2_hmac('sha512', password.encode(), salt, ITERATIONS)
    encoded = '$'.join(base64.b64encode(part).decode() for part in (salt, digest))
    return f'{name}:$7${ITERATIONS}${encoded}\n'


def _check_name(field: str, name: str) -> None:
    if not re.fullmatch(r'[\w.@-]+', name):
        raise Failure(f'{field} is "{name}": use only letters, digits and . _ @ -')


def _check_password(field: str, password: Any) -> None:
    if password in (None, ''):
        raise Failure(f'{field} is not set: choose a password and put it into the inventory, '
                      'best encrypted with "ansible-vault encrypt_string"')
    if not isinstance(password, str) or re.search(r'[\r\n\0]', password):
        raise Failure(f'{field} is not one line of text: put it in quotes, without a line break')
