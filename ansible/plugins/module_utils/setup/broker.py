"""Installs and runs Mosquitto as the MQTT broker that the peers publish to."""
import glob
import re
from typing import Optional

from .. import durable
from ..floating_address import VARIABLE, problem_of
from ..peer.system import Failure
from ..wanted_file import WantedFile
from . import broker_users, failover, packages, services
from .changes import HEADER, Changes, settings_file

UNIT = 'mosquitto.service'
SETTINGS = '/etc/mosquitto/conf.d/picket.conf'
PASSWORDS = '/etc/mosquitto/picket.passwords'
RIGHTS = '/etc/mosquitto/picket.acl'
DATABASE = '/var/lib/mosquitto/mosquitto.db'
ACCESS_KEY = re.compile(
    r'(?m)^\s*(allow_anonymous|password_file|acl_file|per_listener_settings|(?:auth_)?plugin)\s')


def set_up(changes: Changes, port: int, username: str, password: object, readers: object,
           plugs: object, writers: object, topic: str, discovery_prefix: str, anonymous: bool,
           persistence: bool, catch_up: Optional[bool], catch_up_topic: str,
           floating_address: str, router_id: str, rank: int) -> None:
    users = broker_users.checked_users(username, password, readers, plugs, writers)
    if catch_up is None:
        catch_up_topic = broker_users.catch_up_topic_of(durable.read_text(RIGHTS) or '')
    else:
        catch_up_topic = (catch_up_topic or topic) if catch_up else ''
    rights = broker_users.rights_file(
        username, users, plugs, writers, topic, discovery_prefix, catch_up_topic)
    if not 1024 <= port <= 65535:
        raise Failure(f'picket_mqtt_port is {port}: choose a port from 1024 to 65535')
    _refuse_foreign_broker()
    floating = None
    if floating_address:
        if problem := problem_of(floating_address, router_id, persistence):
            raise Failure(problem)
        _refuse_foreign_persistence()
        floating = failover.Failover(floating_address, router_id, rank)
        if packages.is_installed('mosquitto') and not failover.is_managed():
            changes.warn("already has a broker, which now restarts without other programs' "
                         'retained messages and sessions. If it saved them, they remain in '
                         f'{DATABASE}. Point all MQTT clients at {floating_address}.')
    else:
        failover.remove(changes)
    packages.install(changes, 'mosquitto', *(['keepalived'] if floating else []))
    private = {'owner': 'mosquitto', 'group': 'mosquitto', 'mode': '0600'}
    passwords = broker_users.password_file(users, durable.read_text(PASSWORDS) or '')
    files = [
        WantedFile(PASSWORDS, passwords, secret=True, **private),
        WantedFile(RIGHTS, HEADER + rights, **private),
        # Last, so that the files which it names are there whenever the broker starts.
        settings_file(
            SETTINGS,
            f'listener {port}',
            f'allow_anonymous {str(anonymous).lower()}',
            f'password_file {PASSWORDS}',
            f'acl_file {RIGHTS}',
            f'persistence {str(persistence).lower()}',
            # The leader receives a whole request before it can refuse it.
            *(['max_packet_size 2000000'] if writers or catch_up_topic else []),
            # The health check would add two lines to the log every second.
            *(['connection_messages false'] if floating else []),
            '# "none" cancels the log file that mosquitto.conf names.',
            'log_dest none',
            'log_dest stderr'),
    ]
    changes.configure('mosquitto', files, lambda: services.restart_if_running(UNIT))
    services.keep_running(changes, UNIT)
    if floating:
        floating.set_up(changes, port)


def _refuse_foreign_persistence() -> None:
    for path in glob.glob('/etc/mosquitto/conf.d/*.conf'):
        text = durable.read_text(path) or ''
        if path != SETTINGS and re.search(r'(?m)^\s*persistence\s+true', text):
            raise Failure(f'{path} turns on persistence, which would bring back old messages after '
                          f'a failover: remove that line, or {VARIABLE}.')


def _refuse_foreign_broker() -> None:
    """The role's settings would lock out the clients of a broker that somebody else has set up."""
    for path in ['/etc/mosquitto/mosquitto.conf', *glob.glob('/etc/mosquitto/conf.d/*.conf')]:
        found = ACCESS_KEY.search(durable.read_text(path) or '')
        if found and path != SETTINGS:
            raise Failure(f'{path} sets {found[1]}, so Mosquitto is already configured. Remove its '
                          'listener and access settings, or remove the host from the group '
                          'picket_broker and set picket_mqtt_url.')
