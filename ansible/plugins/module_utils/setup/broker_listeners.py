"""Mosquitto's listeners, which must fit in with those that other files configure."""
import glob
import os
import re
import socket

from .. import durable
from ..peer.system import Failure

MAIN = '/etc/mosquitto/mosquitto.conf'
SETTINGS = '/etc/mosquitto/conf.d/picket.conf'
WEBSOCKETS = 'picket_mqtt_websockets_port'

# The text of each configuration file, by path.
Files = dict[str, str]


def foreign_files() -> Files:
    main = durable.read_text(MAIN) or ''
    own = os.path.dirname(SETTINGS)
    folders = {os.path.realpath(it) for it in values_of('include_dir', main)}
    if main and os.path.realpath(own) not in folders:
        raise Failure(f'{MAIN} does not read {SETTINGS}: add the line "include_dir {own}"')
    paths = sorted(path for it in {own, *folders - {os.path.realpath(own)}}
                   for path in glob.glob(f'{it}/*.conf'))
    return {it: durable.read_text(it) or '' for it in (MAIN, *paths) if it != SETTINGS}


def values_of(key: str, text: str) -> list[str]:
    """`key` is a regular expression without groups."""
    return re.findall(rf'(?m)^[ \t]*(?:{key})[ \t]+(.*\S)', text)


def plain(port: int, foreign: Files) -> list[str]:
    _check_port('picket_mqtt_port', str(port), foreign)
    return [f'listener {port}']


def websockets(port: str, plain_port: int, anonymous: bool, foreign: Files) -> list[str]:
    """Shares the logins and the ACL of the plain listener, and the certificate of a TLS one."""
    if not port:
        return []
    _check_port(WEBSOCKETS, port, foreign)
    if int(port) == plain_port:
        raise Failure(f'{WEBSOCKETS} is {port}, and so is picket_mqtt_port: choose another port')
    if anonymous:
        raise Failure(f'{WEBSOCKETS} cannot be combined with picket_mqtt_anonymous, because any '
                      'web page that is opened on your network could then read from the broker. '
                      'Remove picket_mqtt_anonymous, and add logins to picket_mqtt_users.')
    # Mosquitto does not start at all if one of its ports is taken.
    if port not in values_of('listener', durable.read_text(SETTINGS) or ''):
        try:
            socket.create_server(('', int(port))).close()
        except OSError:
            raise Failure(f'{WEBSOCKETS} is {port}, which another program uses: choose another '
                          'port') from None
    return [f'listener {port}', 'protocol websockets', *_certificate(foreign)]


def _certificate(foreign: Files) -> list[str]:
    for text in foreign.values():
        for listener in re.split(r'(?m)^[ \t]*listener\s', text):
            lines = [f'{key} {it}' for key in ('certfile', 'keyfile')
                     for it in values_of(key, listener)]
            if len(lines) == 2:
                return lines
    return []


def _check_port(variable: str, port: str, foreign: Files) -> None:
    if not re.fullmatch('[1-9][0-9]*', port) or not 1024 <= int(port) <= 65535:
        raise Failure(f'{variable} is {port}: choose a port from 1024 to 65535')
    for path, text in foreign.items():
        if any(it.split()[0] == port for it in values_of('listener|port', text)):
            raise Failure(f'{path} already has a listener on port {port}: remove it, or set '
                          f'{variable} to another port')
