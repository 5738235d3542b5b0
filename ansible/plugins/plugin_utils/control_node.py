"""Finds the address from which the boards see the control node's own clients."""
import ipaddress
import socket
from typing import Collection, Optional

from .refusal import Refusal


def address_of(ssh_connection: str, server: str, boards: Collection[str]) -> Optional[str]:
    """None if it needs no entry. Raises Refusal if the address is not the control node's alone.

    `ssh_connection` is $SSH_CONNECTION on a board, and `server` the address that clients use.
    """
    if not ssh_connection.split():
        raise Refusal('Ansible does not reach the boards by SSH')
    seen = ipaddress.ip_address(ssh_connection.split()[0].partition('%')[0])
    if seen.is_loopback:
        raise Refusal('SSH reaches the boards through a tunnel')
    if not _is_own(str(seen)):
        raise Refusal(f'the boards see SSH come from {seen}, which is a jump host or a gateway')
    # SSH often prefers a temporary or link-local IPv6 address.
    address = _source_for(server) if seen.version == 6 and ':' not in server else str(seen)
    return None if address in boards else address


def _is_own(address: str) -> bool:
    """A connection to one of the machine's own addresses has that address as its source."""
    if ipaddress.ip_address(address).is_link_local and ':' in address:
        return any(_source_for(f'{address}%{name}') == address for _, name in socket.if_nameindex())
    return _source_for(address) == address


def _source_for(host: str) -> Optional[str]:
    """Connecting a UDP socket only looks up the route, and sends nothing."""
    try:
        family, kind, _, _, target = socket.getaddrinfo(host, 9, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.connect(target)
            return str(probe.getsockname()[0]).partition('%')[0]
    except OSError:
        return None
