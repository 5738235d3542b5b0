"""The variables that the roles declare, and the check of an inventory against them."""
import difflib
import re
from pathlib import Path
from typing import Any, Collection, Iterator, Mapping

from ..module_utils.ensemble_text import listed
from .refusal import Objection, Refusal

# The variables of each host, by name.
Hosts = Mapping[str, Mapping[str, Any]]

_ROLES = Path(__file__).parents[2] / 'roles'


def _declared(text: str) -> list[str]:
    """A variable without a default is declared in a comment."""
    return re.findall(r'(?m)^(?:# )?(picket_\w+):', text)


def _read(pattern: str) -> str:
    return ''.join(it.read_text('utf-8') for it in sorted(_ROLES.glob(pattern)))


KNOWN = sorted(set(_declared(_read('*/defaults/main.yml'))))
_FOR_ALL_SERVERS = _declared(_read('peer/defaults/main.yml').partition('# Per-board variables')[0])
FOR_ALL_BROKERS = sorted(set(KNOWN) & set(re.findall(r'\w+', _read('mosquitto/tasks/main.yml'))))
# A serving ensemble may have a near miss of these. Every release refuses those of the others.
_TOLERANT = re.compile('picket_(base_.*|host.*|name|give_up|command|to|confirm|daily_backups|'
                       'mqtt_(port|username|users|plugs|anonymous|persistence))$')


def unknown(servers: Hosts, brokers: Hosts, new: Collection[str]) -> Iterator[Objection]:
    """Ansible takes any variable, so a misspelled one would have no effect."""
    hosts = {**servers, **brokers}
    names = {it for variables in hosts.values() for it in variables if it[:1] in ('p', 'P')}
    for variable in sorted(names - set(KNOWN)):
        close = _close_to(variable.lower())
        is_ours = variable.startswith('picket_')
        if not (is_ours or close):
            continue
        owners = [name for name, variables in hosts.items() if variable in variables]
        remedy = 'check its name: see picket help reference/ansible.'
        if close and _has_same_words(variable.lower(), close[0]):
            remedy = f'did you mean {close[0]}?'
        text = f'The unknown variable {variable} is set for {listed(owners)}: {remedy}'
        if is_ours and owners[0] in servers and not all(map(_TOLERANT.match, _close_to(variable))):
            raise Refusal(text)
        yield Objection(text, is_ours and bool(close) and any(it in new for it in owners))


def differences(servers: Hosts, brokers: Hosts, is_new: bool,
                is_broker_new: bool) -> Iterator[Objection]:
    """A task that runs once sees only the first host's variables, and a broker only its own."""
    hosts = {**servers, **brokers}
    for variable in KNOWN:
        readers = [*(servers if variable in _FOR_ALL_SERVERS else ()),
                   *(brokers if variable in FOR_ALL_BROKERS else ())]
        if not readers:
            continue
        values = {name: _value_of(variable, it) for name, it in hosts.items()}
        setters = [name for name, value in values.items() if value]
        others = [name for name in setters if values[name] != values[setters[0]]]
        missing = [name for name in hosts if name in readers and name not in setters]
        if others:
            problem = f'differs between {setters[0]} and {others[0]}'
        elif setters and missing:
            problem = f'is set for {listed(setters)}, but not for {listed(missing)}'
        else:
            continue
        yield Objection(
            f'{variable} {problem}. It applies to the whole ensemble: set it once, under '
            '[all:vars] or in group_vars/all.yml.',
            is_new or (is_broker_new and variable in FOR_ALL_BROKERS))


def _close_to(variable: str) -> list[str]:
    return difflib.get_close_matches(variable, KNOWN, len(KNOWN), 0.9)


def _has_same_words(variable: str, known: str) -> bool:
    """A long common prefix alone makes two names close, such as `..._host` and `..._port`."""
    words, wanted = variable.split('_'), known.split('_')
    return len(words) != len(wanted) or all(
        difflib.get_close_matches(word, [wanted[i]], 1, 0.65) for i, word in enumerate(words))


def _value_of(variable: str, host: Mapping[str, Any]) -> Any:
    try:
        return _normalized(host.get(variable))
    except Exception:
        # A template may use variables of the play, which hostvars lacks. Its task reports errors.
        return 'a template'


def _normalized(value: Any) -> Any:
    """INI and YAML give the same value different types. Empty if the variable is not set."""
    if isinstance(value, Mapping):
        return {key: _normalized(it) for key, it in value.items()}
    if isinstance(value, list):
        return ','.join(map(str, value))
    text = '' if value is None else str(value)
    return {'true': 'true', 'yes': 'true', 'on': 'true',
            'false': 'false', 'no': 'false', 'off': 'false'}.get(text.lower(), text)
