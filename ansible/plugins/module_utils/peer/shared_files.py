"""The users and the broker's files, which a new board gets from a member, as in `picket join`."""
import glob
import os
from typing import Mapping

from .. import durable
from . import places

KEYS = ('picket.sasl.jaasFile', 'picket.mqtt.passwordFile', 'picket.mqtt.loginFile',
        'picket.mqtt.caFile')
# As in node/tools/management/board/board-users.ts.
JAAS_HEADING = '// Written by picket. picket leave deletes this file.\n'
# `picket config set` numbers the secrets that it stores.
_BROKER_FILES = ('mqtt-ca.pem', 'mqtt-password.[0-9]', 'mqtt-login.[0-9]')


def report(settings: Mapping[str, str]) -> dict[str, str]:
    """Paths by key. There are no fingerprints, because one would give away a weak password."""
    paths = {key: settings.get(key, '') for key in KEYS}
    return {key: path for key, path in paths.items()
            if os.path.dirname(path) == places.SETTINGS and os.path.isfile(path)}


def is_replaceable(path: str) -> bool:
    """A file that was put here may differ on purpose, but an earlier server's users must go."""
    text = durable.read_text(path)
    return text is None or text.startswith(JAAS_HEADING)


def remove() -> None:
    """Like `picket leave`, this keeps a hand-written JAAS file."""
    if is_replaceable(users := f'{places.SETTINGS}/jaas.conf'):
        durable.remove(users)
    for pattern in _BROKER_FILES:
        for path in glob.glob(f'{places.SETTINGS}/{pattern}'):
            durable.remove(path)
