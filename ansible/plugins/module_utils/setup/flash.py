"""Spares the card needless writes: the system's log, access times, swap, untrimmed blocks."""
import re

from .. import durable
from ..peer import system
from ..wanted_file import WantedFile
from . import packages, services
from .changes import Changes, settings_file

FSTAB = '/etc/fstab'
ATIME_OPTIONS = ('atime', 'relatime', 'strictatime')
ROOT_LINE = re.compile(r'(?m)^([ \t]*[^#\s]\S*[ \t]+/[ \t]+\S+[ \t]+)(\S+)')


def set_log_in_memory(changes: Changes, is_wanted: bool, size: str) -> None:
    if not re.fullmatch(r'[1-9]\d*[KMG]', size):
        raise system.Failure(f'picket_base_journald_size is "{size}": give a size such as 32M')
    # Removing the file would not do: Raspberry Pi OS trixie makes the journal volatile itself.
    lines = ['Storage=volatile', f'RuntimeMaxUse={size}'] if is_wanted else ['Storage=persistent']
    file = settings_file('/etc/systemd/journald.conf.d/picket.conf', '[Journal]', *lines)
    changes.configure('journald', [file], _restart_journald)


def stop_access_times(changes: Changes) -> None:
    fstab = durable.read_text(FSTAB)
    if fstab is not None:
        changes.write_for_next_boot(WantedFile(FSTAB, with_noatime(fstab)))


def with_noatime(fstab: str) -> str:
    """Changes the options of the root file system, and no other character."""
    def edited(line: re.Match) -> str:
        options = [it for it in line[2].split(',') if it not in ATIME_OPTIONS]
        return line[1] + ','.join(options if 'noatime' in options else [*options, 'noatime'])

    return ROOT_LINE.sub(edited, fstab)


def stop_swap_file(changes: Changes) -> None:
    """From the next boot: emptying the swap now could exhaust the memory beside a running peer."""
    services.disable_from_next_boot(changes, 'dphys-swapfile.service')
    if packages.is_installed('rpi-swap'):
        file = settings_file('/etc/rpi/swap.conf.d/picket.conf', '[Main]', 'Mechanism=zram')
        changes.write_for_next_boot(file)


def trim_weekly(changes: Changes) -> None:
    if system.unit_state('fstrim.timer').get('UnitFileState') == 'disabled':
        # Enabled last, because that is what the next run looks at.
        changes.run('systemctl', 'start', 'fstrim.timer')
        changes.run('systemctl', 'enable', 'fstrim.timer')


def _restart_journald() -> None:
    services.restart_if_running('systemd-journald.service')
    # Where the log is to be on the card again, journald moves it only when told so.
    system.attempt('journalctl', '--flush')
