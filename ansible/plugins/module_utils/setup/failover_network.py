"""Inspects the network of a floating address: its interface, its holder and VRRP traffic."""
import ipaddress
import json
import os
import select
import socket
import struct
import time
from typing import Iterator

from ..floating_address import VARIABLE
from ..peer import system

VRRP_PROTOCOL = 112
VRRP_GROUP = '224.0.0.18'
DISCARD_PORT = 9
# Routers advertise once a second by default.
LISTEN_SECONDS = 1.5


def interface_for(address: str) -> str:
    """Prefers Ethernet to Wi-Fi."""
    wanted, own = ipaddress.IPv4Address(address), _own_addresses()
    subnets = [(name, it) for name, it in own if it.network.prefixlen < 32]
    matches = [(name, it) for name, it in subnets if wanted in it.network]
    if not matches:
        networks = ', '.join(str(it.network) for _, it in subnets) or 'none'
        raise system.Failure(f"{VARIABLE} is {address}, which is outside this host's networks "
                             f'({networks}): choose one on a network that all brokers share.')
    if any(wanted in (it.ip, it.network[0], it.network[-1]) for _, it in matches):
        raise system.Failure(f'{VARIABLE} is {address}, which belongs to this host or is reserved '
                             'on its network: choose an unused address.')
    return min((name for name, _ in matches), key=is_wireless)


def is_wireless(interface: str) -> bool:
    return os.path.exists(f'/sys/class/net/{interface}/wireless')


def holds(address: str) -> bool:
    return bool(system.run('ip', '-oneline', 'address', 'show', 'to', address).strip())


def is_in_use(address: str, interface: str) -> bool:
    """Relies on ARP, which a device answers even if it has a firewall."""
    entry = ('to', address, 'dev', interface)
    system.attempt('ip', 'neighbour', 'flush', *entry)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
        probe.sendto(b'', (address, DISCARD_PORT))
    return system.wait_for(lambda: 'lladdr' in system.run('ip', 'neighbour', 'show', *entry), 1.5)


def advertisements(interface: str) -> Iterator[tuple[int, str]]:
    """Yields the router ID and first address of each one that arrives in LISTEN_SECONDS."""
    group = struct.pack('4s4xi', socket.inet_aton(VRRP_GROUP), socket.if_nametoindex(interface))
    end = time.monotonic() + LISTEN_SECONDS
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, VRRP_PROTOCOL) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
        listener.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, group)
        while (left := end - time.monotonic()) > 0 and select.select([listener], [], [], left)[0]:
            packet = listener.recv(1500)
            body = packet[4 * (packet[0] & 0x0f):]
            if len(body) >= 12:
                yield body[1], socket.inet_ntoa(body[8:12])


def _own_addresses() -> list[tuple[str, ipaddress.IPv4Interface]]:
    return [(link['ifname'], ipaddress.IPv4Interface((it['local'], it['prefixlen'])))
            for link in json.loads(system.run('ip', '-json', '-4', 'address'))
            for it in link.get('addr_info', []) if it.get('scope') == 'global']
