"""Runs the package's timer, which backs up the board's server into a directory on the board."""
import os
import re
from typing import NamedTuple

from .. import durable
from ..peer import places, system
from ..wanted_file import WantedFile
from . import services
from .changes import HEADER, Changes, settings_file

# Picket recognizes this exact text: see node/tools/management/board/backup-timer.ts.
DEFAULT_SETTINGS = f'''# The default of picket init and join. See docs/operate/backup.md.
PICKET_BACKUP_DIR={places.DEFAULT_BACKUPS}
PICKET_BACKUP_KEEP=3
PICKET_BACKUP_OPTIONS=--allow-same-disk
'''
# Between double quotes, systemd gives these characters a meaning.
_DIRECTORY = re.compile(r'/[^"\\$`]*')


class Wanted(NamedTuple):
    directory: str
    keep: str
    schedule: str
    same_disk: bool


def set_up(changes: Changes, wanted: Wanted) -> None:
    """Takes a backup after each change, which proves that the settings work."""
    files = files_for(wanted)
    if wanted.schedule and system.attempt(
            'systemd-analyze', 'calendar', '--', wanted.schedule).returncode != 0:
        raise system.Failure(f'picket_backup_timer_schedule is {wanted.schedule!r}: use a calendar '
                             'event of systemd, such as hourly or 03:00')
    _make_directory(changes, wanted)
    changes.configure('picket-backup', files, _apply)
    services.keep_running(changes, places.BACKUP_TIMER)


def is_from_init() -> bool:
    """Whether the timer of `picket init` or `join` is on, even if for another directory by now."""
    settings = durable.read_text(places.BACKUP_SETTINGS)
    if not settings or settings.startswith(HEADER) or not os.path.isdir(places.DEFAULT_BACKUPS):
        return False
    return system.unit_state(places.BACKUP_TIMER).get('UnitFileState') == 'enabled'


def is_pending() -> bool:
    return os.path.exists(places.BACKUPS_PENDING)


def set_up_default(changes: Changes) -> None:
    """As `picket join` does. A board with settings, or with a masked timer, stays as it is."""
    if (os.path.exists(places.BACKUP_SETTINGS)
            or system.unit_state(places.BACKUP_TIMER)['LoadState'] != 'loaded'):
        return
    changes.write(WantedFile(places.DEFAULT_BACKUPS, state='directory', mode='0700'))
    services.keep_running(changes, places.BACKUP_TIMER)
    # The settings come last, because they tell a second run that no work is left.
    changes.make('flush the timer', system.flush)
    changes.write(WantedFile(places.BACKUP_SETTINGS, DEFAULT_SETTINGS))
    try:
        changes.make('take a backup', lambda: system.start(places.BACKUP_UNIT))
    except system.Failure as error:
        changes.warn(f'has no backup yet: {error}')


def take_back(changes: Changes, data_dir: str, includes_default: bool) -> None:
    """Leaves the backups, and a timer that was set up by hand."""
    settings = durable.read_text(places.BACKUP_SETTINGS) or ''
    if not (settings.startswith(HEADER) or (includes_default and settings == DEFAULT_SETTINGS)):
        return
    for unit in (places.BACKUP_TIMER, places.BACKUP_UNIT):
        services.keep_stopped(changes, unit)
    # Without `last-backup`, the server no longer reports an aging backup. The settings go last,
    # because they tell a second run that there is work left.
    paths = (f'{data_dir}/last-backup', places.BACKUP_SCHEDULE, places.BACKUP_SETTINGS)
    changes.write(*(WantedFile(path, state='absent') for path in paths))
    changes.make('reload the units', services.reload_units)


def files_for(wanted: Wanted) -> list[WantedFile]:
    if not (_DIRECTORY.fullmatch(wanted.directory) and wanted.directory.isprintable()):
        raise system.Failure(f'picket_backup_timer_dir is {wanted.directory!r}: use an absolute '
                             'path without quotes, backslashes and dollar signs')
    if not re.fullmatch('[1-9][0-9]{0,4}', wanted.keep):
        raise system.Failure(f'picket_backup_timer_keep is {wanted.keep!r}: it must be a number '
                             'of backups from 1 to 99999')
    options = ['PICKET_BACKUP_OPTIONS=--allow-same-disk'] if wanted.same_disk else []
    return [
        settings_file(places.BACKUP_SETTINGS, f'PICKET_BACKUP_DIR="{wanted.directory}"',
                      f'PICKET_BACKUP_KEEP={wanted.keep}', *options),
        settings_file(places.BACKUP_SCHEDULE, '[Timer]', 'OnCalendar=',
                      f'OnCalendar={wanted.schedule}', 'RandomizedDelaySec=0', 'AccuracySec=1s',
                      is_wanted=bool(wanted.schedule)),
    ]


def _make_directory(changes: Changes, wanted: Wanted) -> None:
    """Never below an empty mount point, where the backups would end up on the SD card."""
    if os.path.isdir(wanted.directory):
        return
    parent = os.path.dirname(wanted.directory.rstrip('/'))
    is_mounted = os.path.isdir(parent) and os.stat(parent).st_dev != os.stat('/').st_dev
    if not (is_mounted or wanted.same_disk):
        raise system.Failure(f'picket_backup_timer_dir is {wanted.directory}, but no disk is '
                             f'mounted at {parent}: mount one, or create the directory')
    # Boards that share the disk create the directory at the same time.
    changes.make(f'create {wanted.directory}',
                 lambda: os.makedirs(wanted.directory, 0o700, exist_ok=True))


def _apply() -> None:
    services.reload_units()
    services.restart_if_running(places.BACKUP_TIMER)
    system.start(places.BACKUP_UNIT)
