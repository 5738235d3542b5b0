"""Keeps new servers off storage that a reboot erases, such as raspi-config's overlay."""
import socket
import tempfile
from typing import Optional

from .. import zoo_cfg
from . import places, system
from .data import Data


def check(program: str, settings: dict[str, str], is_new: bool) -> list[str]:
    """Refuses a new server, and returns warnings for an existing one."""
    data = Data.of(settings).directories
    found = [each for each in (*data, places.SETTINGS)
             if _is_volatile(program, each, settings.get('picket.trial'))]
    if not found:
        return []
    has_data = found[0] in data
    lost = 'acknowledged writes' if has_data else 'what the playbooks change'
    problem = (f'{socket.gethostname()} keeps {" and ".join(found)} in memory, so a reboot erases '
               f'{lost}.')
    remedy = 'Turn off the overlay file system in raspi-config and reboot, or mount a disk there'
    manual = 'see picket help reference/storage#volatile-storage.'
    if is_new:
        raise system.Failure(f'{problem} {remedy}: {manual}')
    return [f'{problem} {"Move the data to a disk first" if has_data else remedy}: {manual}']


def _is_volatile(program: str, directory: str, trial: Optional[str]) -> bool:
    stand_in = {'dataDir': directory, 'clientPort': '0', 'admin.enableServer': 'false',
                'picket.trial': trial or 'false'}
    with tempfile.NamedTemporaryFile('w', dir='/dev/shm', encoding='utf-8') as config:
        config.write(zoo_cfg.lines_of(stand_in))
        config.flush()
        return '"data-volatile"' in system.attempt(program, 'check', '--json', config.name).stdout
