"""Mosquitto's files of passwords and rights.

The passwords are hashed here, because mosquitto_passwd takes them from a command line or a file,
and gives a different result each time.
"""
import base64
import hashlib
import os
import re
from typing import Any, Collection

from .. import mqtt_topic
from ..peer.system import Failure

# What mosquitto_passwd of version 2.0 uses.
ITERATIONS = 101
SALT_BYTES = 12


def checked_users(username: str, password: Any, readers: Any, plugs: Any = None,
                  writers: Any = None) -> dict[str, str]:
    """All users with their passwords. No message quotes a password."""
    _check_name('picket_mqtt_username', username)
    _check_password('picket_mqtt_password', password)
    users = {username: password}
    owners = {username: 'picket_mqtt_username'}
    groups = {'picket_mqtt_users': readers, 'picket_mqtt_plugs': {} if plugs is None else plugs,
              'picket_mqtt_writers': {} if writers is None else writers}
    for field, group in groups.items():
        if not isinstance(group, dict):
            raise Failure(f'{field} is not a dictionary: write it as {{"NAME": "PASSWORD"}}, '
                          'without quotes around the braces')
        for name, secret in group.items():
            if name in users:
                owner = owners[name]
                raise Failure(f'{field} has "{name}", which {owner} already uses: rename it')
            _check_name(f'a name in {field}', name)
            _check_password(f'{field}.{name}', secret)
            users[name] = secret
            owners[name] = field
    return users


def password_file(users: dict[str, str], present: str) -> str:
    """Keeps the lines of the present file that are still right."""
    salts = dict(re.findall(r'(?m)^([^:\n]+):\$7\$\d+\$([A-Za-z0-9+/]{16})\$', present))
    lines = []
    for name, password in sorted(users.items()):
        line = _line(name, password, base64.b64decode(salts.get(name, '')))
        is_right = line in present.splitlines(keepends=True)
        lines.append(line if is_right else _line(name, password, os.urandom(SALT_BYTES)))
    return ''.join(lines)


def rights_file(writer: str, users: dict[str, str], plugs: Collection[str] = (),
                writers: Collection[str] = (), topic: str = mqtt_topic.DEFAULT_TOPIC,
                discovery_prefix: str = '', catch_up_topic: str = '') -> str:
    """Only the servers publish everywhere, so that nobody can forge what they report."""
    _check_prefix('picket_mqtt_topic', topic)
    # Requests can carry data that ACLs keep out of the published topics.
    hidden = [f'topic deny {topic}/{it}/#' for it in ('set', 'request', 'response') if writers]
    discovery = []
    if discovery_prefix:
        _check_prefix('picket_mqtt_home_assistant_prefix', discovery_prefix)
        # Home Assistant announces its own start and end on the status topic.
        discovery = [f'topic read {discovery_prefix}/#', f'topic write {discovery_prefix}/status']
    catch_up = []
    if catch_up_topic:
        _check_prefix('picket_mqtt_topic', catch_up_topic)
        catch_up = [f'topic write {catch_up_topic}/catchup/request/+',
                    f'topic read {catch_up_topic}/catchup/reply/+']
    # Lines before the first user are for anonymous clients, where those are let in.
    lines = ['topic read #', *hidden, *catch_up]
    for name in sorted(users):
        if name in plugs:
            lines += ['', f'user {name}', *_rights_of_plug(name, plugs)]
            continue
        if name in writers:
            lines += ['', f'user {name}', *_rights_of_writer(topic), *discovery, *catch_up]
            continue
        right = 'readwrite' if name == writer else 'read'
        lines += ['', f'user {name}', f'topic {right} #', 'topic read $SYS/#']
        if name != writer:
            lines += [*hidden, *discovery, *catch_up]
    return '\n'.join(lines) + '\n'


def catch_up_topic_of(rights: str) -> str:
    """Empty if the file admits no catch-up requests."""
    found = re.search(r'(?m)^topic write (.+)/catchup/request/\+$', rights)
    return found[1] if found else ''


def _rights_of_writer(topic: str) -> list[str]:
    readable = ('state/#', 'value/#', 'lock/#', 'event/#', 'cursor', 'peer/#', 'ensemble',
                'response/#')
    return [*(f'topic read {topic}/{it}' for it in readable),
            f'topic write {topic}/set/#', f'topic write {topic}/request/+']


def _rights_of_plug(name: str, plugs: Collection[str]) -> list[str]:
    """The topics of a Tasmota and of a Shelly whose own topic is `name`."""
    return [
        f'topic read cmnd/{name}/#',
        f'topic write stat/{name}/#',
        f'topic write tele/{name}/#',
        f'topic readwrite {name}/#',
        # A Shelly answers on CALLER/rpc, and takes its commands on NAME/rpc.
        'topic write +/rpc',
        *(f'topic deny {other}/rpc' for other in sorted(plugs) if other != name),
    ]


def _line(name: str, password: str, salt: bytes) -> str:
    digest = hashlib.pbkdf2_hmac('sha512', password.encode(), salt, ITERATIONS)
    encoded = '$'.join(base64.b64encode(part).decode() for part in (salt, digest))
    return f'{name}:$7${ITERATIONS}${encoded}\n'


def _check_name(field: str, name: str) -> None:
    if not re.fullmatch(r'[\w.@-]+', name):
        raise Failure(f'{field} is "{name}": use only letters, digits and . _ @ -')


def _check_prefix(field: str, prefix: str) -> None:
    if not mqtt_topic.is_prefix(prefix):
        raise Failure(f'{field} is {prefix!r}: {mqtt_topic.RULE}')


def _check_password(field: str, password: Any) -> None:
    if password in (None, ''):
        raise Failure(f'{field} is not set: choose a password and put it into the inventory, '
                      'preferably encrypted with "ansible-vault encrypt_string"')
    if not isinstance(password, str) or re.search(r'[\r\n\0]', password):
        raise Failure(f'{field} is not one line of text: put it in quotes, without a line break')
