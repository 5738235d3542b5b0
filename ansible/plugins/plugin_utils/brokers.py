"""Reads the group picket_broker, and adds the keys of broker failover and catch-up to a plan."""
from typing import Any, Iterator, Mapping, Optional

from ..module_utils import floating_address, zoo_cfg
from ..module_utils.addresses import format_address
from ..module_utils.ensemble_text import listed
from ..module_utils.floating_address import VARIABLE
from . import board_plan
from .cluster import Cluster
from .inventory import is_loopback, one_line
from .mqtt_settings import CATCH_UP, DEFAULTS, TOPIC
from .protection import settings_of
from .refusal import Objection, Refusal
from .variables import FOR_ALL_BROKERS, Hosts

URL, FAST_FAILOVER = 'picket.mqtt.url', 'picket.mqtt.fastFailover'


def floating_address_of(brokers: Hosts, boards: Hosts) -> str:
    """Empty without broker failover."""
    hosts = {**boards, **brokers}
    if not any(it.get(VARIABLE) for it in brokers.values()):
        if any(it.get(VARIABLE) for it in boards.values()):
            raise Refusal(f'{VARIABLE} is set, but not for any host in the group picket_broker: '
                          'list the brokers there, and set the variable under [all:vars].')
        return ''
    (first, variables), *others = brokers.items()
    for name, other in others:
        # A client must find the same broker wherever the address is.
        for variable in FOR_ALL_BROKERS:
            if other.get(variable) != variables.get(variable):
                raise Refusal(f'{variable} differs between the brokers {first} and {name}: set it '
                              'once, for all.')
    address, router_id, persistence = (one_line(variables.get(it), it) for it in (
        VARIABLE, 'picket_broker_router_id', 'picket_mqtt_persistence'))
    persists = persistence.lower() in ('true', 'yes', 'on', '1')
    if problem := floating_address.problem_of(address, router_id, persists):
        raise Refusal(problem)
    for name, host in hosts.items():
        if address in (name, host.get('ansible_host'), host.get('picket_address')):
            raise Refusal(f'{VARIABLE} is {address}, which is the address of {name}: choose an '
                          'unused address.')
    return address


def url_of(brokers: Hosts, floating: str, cluster: Cluster) -> Optional[str]:
    if len(brokers) > 1 and not floating:
        raise Refusal(f'The group picket_broker has {listed(brokers)}: set {VARIABLE} to an unused '
                      'address for them to share, or keep one host. '
                      'See picket help use/mqtt-failover.')
    for name, variables in brokers.items():
        host = floating or _host_of(name, variables, cluster)
        port: Any = one_line(variables.get('picket_mqtt_port', 1883), 'picket_mqtt_port')
        return f'mqtt://{format_address(host, port)}'
    return None


def unknown_host(brokers: Hosts, url: str, cluster: Cluster) -> Iterator[Objection]:
    """`url` is that of `url_of`. Its host may be an SSH alias, a tunnel or the control node."""
    names = {it.name for it in cluster.boards if it.role != 'gone'}
    for name, variables in brokers.items():
        host = _host_of(name, variables, cluster)
        lost = [it for it in cluster.seen
                if is_loopback(host) or not (it.found or {}).get('resolves_broker', True)]
        if lost and not names & {name, host}:
            yield Objection(
                f'{listed(lost)} cannot find the broker as {host}: set picket_address for {name} '
                'to its IP address on the network of the boards.',
                all(settings_of(it).get(URL) != url for it in cluster.witnesses))


def _host_of(name: str, variables: Mapping[str, Any], cluster: Cluster) -> str:
    for board in cluster.boards:
        if board.name == name and board.role != 'gone':
            return str(cluster.line_of(board.sid).host) if is_loopback(name) else name
    return str(variables.get('picket_address') or variables.get('ansible_host') or name)


def refuse_missing_failover(brokers: Hosts, floating: str, cluster: Cluster, goal: str) -> None:
    """These playbooks set up no broker, and would point the servers at an address nobody holds."""
    reports = [it.found for it in cluster.seen if it.name in brokers]
    if (floating and goal in ('upgrade', 'secure') and len(reports) == len(brokers)
            and all(it['floating_address'] != floating for it in reports)):
        raise Refusal(f'No broker is set up for {VARIABLE}={floating}: run picket.cluster.site '
                      'first.')


def add_to(plan: dict[str, Any], cluster: Cluster, has_failover: bool) -> None:
    """Also sets `catch_up_topic` for the broker's ACL, which is empty if catch-up is off."""
    catches_up = not cluster.witnesses or any(
        zoo_cfg.is_true(settings_of(it), CATCH_UP) for it in cluster.witnesses)
    for board in (each for each in cluster.seen if each.name in plan['boards']):
        part = plan['boards'][board.name]
        settings, outside = dict(part['settings']), board_plan.outside_block(cluster, board)
        if URL in settings or URL in outside:
            for key, is_on in ((FAST_FAILOVER, has_failover), (CATCH_UP, catches_up)):
                if is_on and key not in outside:
                    settings.setdefault(key, 'true')
        planned = {**DEFAULTS, **outside, **settings}
        # Always last, so that setting a variable to the value in force restarts no server.
        part['settings'] = sorted(map(list, settings.items()), key=lambda it: it[0] == CATCH_UP)
        topic = planned[TOPIC] if zoo_cfg.is_true(planned, CATCH_UP) else ''
        plan['catch_up_topic'] = plan.get('catch_up_topic') or topic
