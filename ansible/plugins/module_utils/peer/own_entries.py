"""The znodes that peers with a registry write by themselves. They are no data of a user."""
import re

from .. import durable
from ..zookeeper import Client, ZooKeeperError
from . import places, super_login

ELEMENTS = ('ISoS', 'ISystem0', 'CES0', 'Service0')
SERVERS_MAX = 255
# The children of /zookeeper/config, which no listing shows.
ACCESS_ZNODES = 2
SECONDS = 10


def are_all(place: tuple, data_dir: str, znodes: int, tls=None) -> bool:
    """Whether all `znodes` that the server at `place` has beyond an empty tree are such entries."""
    # A session costs every card two transactions, so a larger tree is not read.
    if znodes > len(ELEMENTS) + SERVERS_MAX + ACCESS_ZNODES:
        return False
    # Logins may be required. The socket needs none, and the password stays on this board.
    hosts = [(f'{data_dir}/picket-reserve.sock', None), place]
    text = durable.read_text(places.SUPER_LOGIN)
    login = super_login.parse(text) if text else None
    try:
        with Client(hosts, login, seconds=SECONDS, tls=tls) as client:
            if client.children('/') == ['zookeeper']:
                return znodes <= ACCESS_ZNODES
            path = ''
            for name in ELEMENTS:
                if client.children(path or '/') != ([name] if path else [name, 'zookeeper']):
                    return False
                path += f'/{name}'
            return all(re.fullmatch(r'server\d+', it) and not client.children(f'{path}/{it}')
                       for it in client.children(path) or [])
    except ZooKeeperError:
        return False
