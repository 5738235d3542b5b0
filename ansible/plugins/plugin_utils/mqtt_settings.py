"""Turns the picket_mqtt_* variables into zoo.cfg keys. A variable that is not set writes no key."""
import re
from typing import Callable, Mapping

from ..module_utils import mqtt_topic
from ..module_utils.peer import places
from ..module_utils.znode_path import BadPath, check_path
from .refusal import Refusal

# Returns a board's variable as one line of text, which is empty if the variable is not set.
Variables = Callable[[str], str]

TOPIC = 'picket.mqtt.topic'
DISCOVERY_PREFIX = 'picket.mqtt.homeAssistantPrefix'
WRITABLE = 'picket.mqtt.writable'
LOGIN_FILE = 'picket.mqtt.loginFile'
CATCH_UP = 'picket.mqtt.catchUp'
PUBLIC = 'picket.mqtt.public'
DEFAULTS = {TOPIC: mqtt_topic.DEFAULT_TOPIC, DISCOVERY_PREFIX: mqtt_topic.DEFAULT_DISCOVERY_PREFIX}


def _flag(text: str) -> str:
    if text.lower() in ('true', 'yes', 'on', '1'):
        return 'true'
    if text.lower() in ('false', 'no', 'off', '0'):
        return 'false'
    raise ValueError(f'is {text}: it must be true or false')


def _number(low: int, high: int) -> Callable[[str], str]:
    def read(text: str) -> str:
        if not (re.fullmatch('[0-9]{1,10}', text) and low <= int(text) <= high):
            raise ValueError(f'is {text}: it must be a number from {low} to {high}')
        return str(int(text))
    return read


def _prefix(text: str) -> str:
    if not mqtt_topic.is_prefix(text):
        raise ValueError(f'is {text}: {mqtt_topic.RULE}')
    return text


def _subtrees(text: str) -> str:
    paths = [path.strip() for path in text.split(',') if path.strip()]
    try:
        for path in paths:
            check_path(path)
            if re.search(r'/(\*+|#|\+)(/|$)', path):
                raise BadPath(f'path "{path}" covers its subtree, so remove the wildcard')
            if re.search(r'[\s;]/', path):
                raise BadPath(f'a comma is missing in "{path}"')
    except BadPath as error:
        raise ValueError(f'must list znode paths, like /home,/lab: {error}') from None
    return ','.join(paths)


def _writable(text: str) -> str:
    paths = _subtrees(text)
    if re.search(r'(^|,)/zookeeper([/,]|$)', paths):
        raise ValueError('has /zookeeper, which cannot be written over MQTT: remove it')
    return paths


def _login(text: str) -> str:
    if not re.fullmatch('[^:]+:.+', text):
        raise ValueError('must be USER:PASSWORD, in quotes')
    return places.MQTT_LOGIN


# By variable, its key and the function that checks and converts its value.
KEYS: Mapping[str, tuple[str, Callable[[str], str]]] = {
    'picket_mqtt_topic': (TOPIC, _prefix),
    'picket_mqtt_include': ('picket.mqtt.include', _subtrees),
    'picket_mqtt_exclude': ('picket.mqtt.exclude', _subtrees),
    'picket_mqtt_public': (PUBLIC, _flag),
    'picket_mqtt_values': ('picket.mqtt.values', _flag),
    'picket_mqtt_locks': ('picket.mqtt.locks', _flag),
    'picket_mqtt_replay_bytes': ('picket.mqtt.replayBytesMax', _number(65536, 256 * 1024 * 1024)),
    'picket_mqtt_catch_up': (CATCH_UP, _flag),
    'picket_mqtt_writable': (WRITABLE, _writable),
    'picket_mqtt_writes_per_minute': ('picket.mqtt.writesPerMinute', _number(1, 1_000_000)),
    'picket_mqtt_login': (LOGIN_FILE, _login),
    'picket_mqtt_home_assistant': ('picket.mqtt.homeAssistant', _flag),
    'picket_mqtt_home_assistant_prefix': (DISCOVERY_PREFIX, _prefix),
}
_PER_BOARD = ('picket_mqtt_replay_bytes',)


def settings_of(name: str, text: Variables, given: Mapping[str, str]) -> dict[str, str]:
    """`given` is the board's picket_settings."""
    settings = {}
    for variable, (key, read) in KEYS.items():
        if not text(variable):
            continue
        try:
            settings[key] = read(text(variable))
        except ValueError as error:
            raise Refusal(f'{variable} of {name} {error}.') from None
        if given.get(key, settings[key]) != settings[key]:
            raise Refusal(f'{name} has both {variable} and {key} in picket_settings: remove one.')
    return settings


def refuse_differences(boards: Mapping[str, Variables]) -> None:
    """The leader's settings apply, so different ones would take effect at each election."""
    for variable, (_, read) in KEYS.items():
        # All logins convert to the same file name.
        convert = str if read is _login else read
        names = {text(variable) and convert(text(variable)): name for name, text in boards.items()}
        if len(names) > 1 and variable not in _PER_BOARD:
            first, second, *_ = sorted(names.values())
            raise Refusal(f'{variable} differs between {first} and {second}: set it once, for all.')


def refuse_mismatch(name: str, settings: Mapping[str, str], broker: Mapping[str, str]) -> None:
    """`broker` has the prefixes that the ACL of the inventory's broker is written for, by key."""
    for variable, (key, _) in KEYS.items():
        if key in broker and broker[key] != (used := settings.get(key, DEFAULTS[key])):
            raise Refusal(f"{name} has {key}={used}, but the broker's ACL is for {broker[key]}: "
                          f'set {variable} for all hosts, including the broker.')
