"""Validates the variables of broker failover, for both the plan and the role mosquitto."""
import ipaddress
import re
from typing import Optional

VARIABLE = 'picket_broker_floating_address'


def problem_of(address: str, router_id: str, persistence: bool) -> Optional[str]:
    try:
        parsed = ipaddress.IPv4Address(address)
    except ValueError:
        parsed = None
    if not parsed or parsed.is_loopback or parsed.is_multicast or parsed.is_unspecified:
        return (f"{VARIABLE} is {address}: it must be an unused IPv4 address on the brokers' "
                'network, without a prefix length or port, like 192.168.1.50.')
    if router_id and not (re.fullmatch('[0-9]{1,3}', router_id) and 1 <= int(router_id) <= 255):
        return f'picket_broker_router_id is {router_id}: it must be a number from 1 to 255.'
    if persistence:
        return (f'picket_mqtt_persistence cannot be combined with {VARIABLE}: remove one. With '
                "a floating address, other programs' retained messages and sessions are lost at "
                'each move. See picket help use/mqtt-failover.')
    return None
