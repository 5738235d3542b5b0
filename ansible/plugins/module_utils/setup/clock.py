"""Sets up chrony so that the boards agree on the time, with or without the Internet."""
import os
import re

from .. import durable
from ..peer.system import Failure
from ..wanted_file import WantedFile
from . import packages, services
from .changes import Changes, settings_file

UNIT = 'chrony.service'
MAIN = '/etc/chrony/chrony.conf'
MAIN_AS_SHIPPED = '/usr/share/chrony/chrony.conf'
# Not in conf.d: chrony.conf reads that first, and would then override makestep.
SETTINGS = '/etc/chrony/picket.conf'
INCLUDE = f'include {SETTINGS}\n'
OPTIONS = '/etc/default/chrony'
DROP_IN = '/etc/systemd/system/chrony.service.d/picket.conf'


def set_up(changes: Changes, other_boards: list[str], servers: list[str]) -> None:
    settings = settings_file(SETTINGS, *settings_for(other_boards, servers))
    packages.install(changes, 'chrony')
    # The package copies its file without a flush, so a power cut can leave the copy empty.
    main = (durable.read_text(MAIN) or '').strip('\0') or durable.read_text(MAIN_AS_SHIPPED) or ''
    if INCLUDE not in main:
        main += f'\n{INCLUDE}'
    _configure(changes, [settings, WantedFile(MAIN, main), *_restoring_the_date()])
    services.keep_running(changes, UNIT)


def take_back(changes: Changes) -> None:
    """chrony stays, because its installation has removed the board's former time service."""
    if os.path.exists(MAIN):
        main = WantedFile(MAIN, durable.read_text(MAIN).replace(INCLUDE, ''))
        _configure(changes, [main, WantedFile(SETTINGS, state='absent')])


def settings_for(other_boards: list[str], servers: list[str]) -> list[str]:
    for field, hosts in (('picket_addresses', other_boards), ('picket_base_time_servers', servers)):
        for host in hosts:
            if not re.fullmatch(r'[\w.:-]+', host):
                raise Failure(f'{field} contains "{host}": use a host name or an IP address')
    boards = sorted(set(other_boards))
    return [
        *(f'server {host} iburst' for host in [*servers, *boards]),
        *(f'allow {host}' for host in boards),
        '# While no time server answers, the boards pick one of themselves and follow it.',
        'local stratum 10 orphan',
        '# A board without a battery may be days behind whenever a time server first answers.',
        'makestep 1 -1',
    ]


def with_restore_option(options: str) -> str:
    """The text of /etc/default/chrony with -s among the options of chronyd."""
    lines = list(re.finditer(r'''(?m)^DAEMON_OPTS=(["']?)(.*?)\1[ \t]*(?:#.*)?$''', options))
    if not lines:
        return f'{options}\nDAEMON_OPTS="-s"\n'
    line = lines[-1]
    words = line[2].split()
    if '-s' in words:
        return options
    return f'{options[:line.start()]}DAEMON_OPTS="{" ".join([*words, "-s"])}"{options[line.end():]}'


def _restoring_the_date() -> list[WantedFile]:
    """Replaces what systemd-timesyncd does for a board without a battery-backed clock.

    With -s, chronyd advances the clock to the modification time of its drift file.
    """
    drop_in = settings_file(
        DROP_IN,
        '[Unit]',
        'Before=picket.service picket-host.service',
        '[Service]',
        '# chronyd writes this file only once it has synchronised with a time server.',
        'ExecStopPost=-/usr/bin/touch /var/lib/chrony/chrony.drift')
    options = (durable.read_text(OPTIONS) or '').strip('\0')
    return [drop_in, WantedFile(OPTIONS, with_restore_option(options))]


def _configure(changes: Changes, files: list[WantedFile]) -> None:
    def restart() -> None:
        services.reload_units()
        services.restart_if_running(UNIT)

    changes.configure('chrony', files, restart)
