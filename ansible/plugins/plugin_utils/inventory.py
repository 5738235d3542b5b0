"""A board as the inventory wants it, beside what was found on it."""
import ipaddress
import json
import re
from dataclasses import dataclass
from typing import Any, Mapping, Optional

from ..module_utils import zoo_cfg
from ..module_utils.ensemble_text import listed
from . import mqtt_settings
from .refusal import Refusal

ROLES = ('voter', 'observer', 'gone')
PAGES = ('off', 'local', 'read', 'write')
# By variable, the name of the failure domain in zoo.cfg.
DOMAINS = {'picket_site': 'site', 'picket_rack': 'rack', 'picket_supply': 'power',
           'picket_switch': 'switch'}
REPAIR, VOTERS, ELIGIBLE = 'picket.repair', 'picket.voters', 'picket.voters.eligible'
HOST_AGENT, ACCESS = 'picket.host.agent', 'picket.access'
# Keys that picket_settings must not have, and what to use instead.
_REPLACED = {'picket.cluster.tls': 'picket.cluster.secure',
             'picket.cluster.secondKeyFile': 'picket.cluster.secure',
             REPAIR: 'picket_repair', VOTERS: 'picket_voters', ELIGIBLE: 'picket_role',
             HOST_AGENT: 'picket_host_agent', ACCESS: 'picket_access'}
HOST_NAME = re.compile(r'[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?', re.A)
_LOCALHOST = re.compile(r'(.*\.)?(localhost[46]?|ip6-localhost|ip6-loopback)(\..*)?', re.I)
_WRITTEN_BY_US = re.compile(r'server\..*|dynamicConfigFile|picket\.cluster\.keyFile')


@dataclass(frozen=True)
class Board:
    name: str
    sid: int
    role: str
    # picket_address, and ansible_host where that is an IP address.
    given_address: Optional[str]
    ssh_address: Optional[str]
    domain: str
    power: str
    # Empty if the variable is not set.
    host_agent: str
    settings: dict
    checkout_config: Optional[str]
    # The report of picket_board_info; None for a board that --limit leaves out.
    found: Optional[dict]

    def __str__(self) -> str:
        return self.name

    def names_in(self, domain: str) -> list:
        if is_loopback(self.name):
            return []
        short = self.name.removesuffix('.local')
        return [short if '.' in short else f'{short}.{domain}', short, self.name]

    @property
    def lines(self) -> dict:
        """By id, the server lines in its zoo.cfg."""
        return zoo_cfg.servers_of(self.found['settings']) if self.found else {}

    @property
    def members(self) -> dict:
        """By id, whether its zoo.cfg has the server as a voter."""
        return {sid: line.is_voter for sid, line in self.lines.items()}


def boards_of(hosts: Mapping[str, Mapping], reports: Mapping[str, dict]) -> list:
    """`hosts` has the variables of each board of the group."""
    boards = [_board(name, variables, reports.get(name)) for name, variables in hosts.items()]
    for board in boards:
        same = [each for each in boards if each.sid == board.sid]
        if len(same) > 1:
            raise Refusal(
                f'{listed(same)} have the same picket_id, {board.sid}: give each board a unique '
                'ID. To replace a board, power off the old one and remove it from the inventory.'
            )
    if not any(board.role == 'voter' for board in boards):
        raise Refusal('The inventory has no voters: omit picket_role on three or five boards.')
    mqtt_settings.refuse_differences({
        it.name: _reader(it.name, hosts[it.name]) for it in boards if it.role != 'gone'})
    return boards


def is_address(text: Any) -> bool:
    try:
        ipaddress.ip_address(str(text))
    except ValueError:
        return False
    return True


def is_loopback(host: str) -> bool:
    """Whether the name or address means a different computer on each computer that uses it."""
    if is_address(host):
        return ipaddress.ip_address(host).is_loopback or ipaddress.ip_address(host).is_unspecified
    return bool(_LOCALHOST.fullmatch(host))


def one_line(value: Any, what: str) -> str:
    """A value as zoo.cfg has it. A second line would be a second setting."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, list):
        return ','.join(one_line(each, what) for each in value)
    if isinstance(value, Mapping) or not str(value).isprintable():
        raise Refusal(f'{what} must be a number, or text on one line.')
    return '' if value is None else str(value).strip()


def switch_of(text: str, variable: str) -> Optional[bool]:
    """None if the variable is not set."""
    values = {'': None, 'true': True, 'yes': True, 'false': False, 'no': False}
    if text.lower() not in values:
        raise Refusal(f'{variable} is {text!r}: it must be true or false.')
    return values[text.lower()]


def _reader(name: str, variables: Mapping) -> mqtt_settings.Variables:
    return lambda variable: one_line(variables.get(variable), f'{variable} of {name}')


def _board(name: str, variables: Mapping, found: Optional[dict]) -> Board:
    text = _reader(name, variables)
    if not (HOST_NAME.fullmatch(name) or is_address(name)):
        raise Refusal(f'{name!r} is not a valid host name: use letters, digits and hyphens.')
    sid, role, address = text('picket_id'), text('picket_role') or 'voter', text('picket_address')
    if not (re.fullmatch('[0-9]+', sid) and int(sid) <= 254):
        raise Refusal(
            f'picket_id of {name} is {sid or "missing"}: give each board a number from 0 to 254.'
        )
    if role not in ROLES:
        raise Refusal(f'picket_role of {name} is {role}: it must be voter, observer or gone.')
    if address and (not is_address(address) or is_loopback(address)):
        raise Refusal(f'picket_address of {name} is {address}: it must be an IP address that the '
                      'other boards can reach.')
    if (agent := text('picket_host_agent')) not in ('', 'auto', 'always'):
        raise Refusal(f'picket_host_agent of {name} is {agent}: it must be auto or always.')
    for variable in DOMAINS:
        if re.search('[,=]', text(variable)):
            raise Refusal(f'{variable} of {name} is {text(variable)}: remove commas and = signs.')
    settings = _settings(name, variables.get('picket_settings') or {})
    if text('picket_supervisor_port'):
        settings['picket.supervisor.port'] = text('picket_supervisor_port')
    settings.update(_http_settings(name, text('picket_page'), text('picket_isos_port')))
    settings.update(mqtt_settings.settings_of(name, text, settings))
    ssh = text('ansible_host') or name
    return Board(
        name=name,
        sid=int(sid),
        role=role,
        given_address=address or None,
        ssh_address=ssh if is_address(ssh) and not is_loopback(ssh) else None,
        domain=','.join(f'{word}={text(each)}' for each, word in DOMAINS.items() if text(each)),
        power=text('picket_power'),
        host_agent=agent,
        settings=settings,
        checkout_config=text('picket_checkout_config') or None,
        found=found,
    )


def _http_settings(name: str, page: str, isos_port: str) -> dict:
    # YAML reads off as a boolean.
    page = 'off' if page == 'false' else page
    if page and page not in PAGES:
        raise Refusal(f'picket_page of {name} is {page}: it must be off, local, read or write.')
    if isos_port and not (re.fullmatch('[0-9]+', isos_port) and 1024 <= int(isos_port) <= 65535):
        raise Refusal(f'picket_isos_port of {name} is {isos_port}: it must be a port from 1024 '
                      'to 65535, usually 2058.')
    settings = {'picket.page': page, 'picket.isos.port': isos_port}
    return {key: value for key, value in settings.items() if value}


def _settings(name: str, given: Any) -> dict:
    what = f'picket_settings of {name}'
    # An INI inventory reads values as Python, and leaves JSON with true, false or null as text.
    if isinstance(given, str):
        try:
            given = json.loads(given)
        except ValueError:
            raise Refusal(f'{what} is text, but not JSON: put keys and text in double quotes, '
                          'like {"tickTime": 2000, "picket.page": "read"}.') from None
    if not isinstance(given, Mapping):
        raise Refusal(f'{what} must map zoo.cfg keys to values, like {{"tickTime": 2000}}.')
    settings = {}
    for key, value in given.items():
        if not re.fullmatch(r'[\w.-]+', str(key)):
            raise Refusal(f'{what} has {key!r}, which is not a valid zoo.cfg key: correct it.')
        if _WRITTEN_BY_US.fullmatch(str(key)):
            raise Refusal(f'{what} has {key}: remove it, because the playbooks manage this key.')
        if key in _REPLACED:
            raise Refusal(f'{what} has {key}: remove it, and use {_REPLACED[key]} instead.')
        # YAML reads yes and no as booleans, and these keys take only those words.
        if isinstance(value, bool) and key in ('skipACL', 'leaderServes', 'forceSync'):
            value = 'yes' if value else 'no'
        settings[str(key)] = one_line(value, f'{key} in {what}')
        if key in ('dataDir', 'dataLogDir') and not re.fullmatch(r'(/[^/"]+){2,}/?', settings[key]):
            raise Refusal(f'{key} in {what} must be a dedicated directory, like /srv/picket.')
    return settings
