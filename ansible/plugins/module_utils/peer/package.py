"""The Debian package on a board: which one is there, trying a new one, installing and purging."""
import glob
import os
import pwd
from typing import Optional

from .. import durable
from . import places, room, system

# A new board updates itself at its first boot, and holds dpkg's lock meanwhile.
LOCK_SECONDS = 300


def installed_version() -> Optional[str]:
    """None also where an installation was cut off."""
    if not any(user.pw_name == places.USER for user in pwd.getpwall()):
        return None
    shown = _query('${db:Status-Status} ${Version}').split()
    return shown[1] if shown[:1] == ['installed'] else None


def is_known() -> bool:
    """Whether dpkg has anything of the package, if only its configuration."""
    return _query('${db:Status-Status}') not in ('', 'not-installed')


def copies() -> list:
    """The files that runs have copied to the board."""
    return glob.glob(f'{places.TRANSIT}/*.deb')


def unpack(file: str, directory: str) -> str:
    """Returns the path of the command, which runs there without being installed."""
    durable.remove(directory)
    packed = os.path.getsize(file)
    needed = packed + 1024 * int(_read('--field', file, 'Installed-Size'))
    if lack := room.shortage('The board', room.free_bytes() + packed, needed, 'unpack the package'):
        durable.remove(file)
        raise system.Failure(lack)
    needs = _read('--field', file, 'Depends').strip()
    if not _is_satisfied(needs):
        apt = ('apt-get', '-o', f'DPkg::Lock::Timeout={LOCK_SECONDS}', '--quiet', '--yes')
        system.attempt('dpkg', '--force-confold', '--configure', '--pending')
        system.attempt(*apt, 'update')
        system.run(*apt, '--no-install-recommends', 'satisfy', needs)
    _read('--extract', file, directory)
    return directory + places.PROGRAM


def install(file: str) -> None:
    """By dpkg, because apt refuses to work after an installation that was cut off."""
    _dpkg('--force-confold', '--install', file)


def purge() -> None:
    _dpkg('--force-remove-reinstreq', '--purge', 'picket')


def _read(action: str, file: str, argument: str) -> str:
    done = system.attempt('dpkg-deb', action, file, argument)
    if done.returncode != 0:
        durable.remove(file)
        reason = done.stdout.strip().partition('\n')[0]
        raise system.Failure(
            f'{os.path.basename(file)} cannot be unpacked, so no server was changed: rebuild it '
            f'and replace the file on the controller. {reason}'
        )
    return done.stdout


def _is_satisfied(needs: str) -> bool:
    """`needs` is a field Depends: `libc6 (>= 2.28), adduser | passwd`."""
    def is_there(name: str, *bound: str) -> bool:
        status, _, version = _query('${db:Status-Status} ${Version}\n', name).partition(' ')
        if status != 'installed' or not bound:
            return status == 'installed'
        compared = system.attempt('dpkg', '--compare-versions', version.split()[0], *bound)
        return compared.returncode == 0

    plain = needs.replace('(', ' ').replace(')', ' ')
    choices = [need.split('|') for need in plain.split(',') if need.strip()]
    return all(any(is_there(*each.split()) for each in choice) for choice in choices)


def _query(form: str, name: str = 'picket') -> str:
    done = system.attempt('dpkg-query', '--show', '--showformat', form, name)
    return done.stdout if done.returncode == 0 else ''


def _dpkg(*arguments: str) -> None:
    tries = []

    def got_lock() -> bool:
        tries.append(system.attempt('dpkg', *arguments))
        return 'locked by another process' not in tries[-1].stdout

    system.wait_for(got_lock, LOCK_SECONDS)
    if tries[-1].returncode != 0:
        raise system.Failure(f'dpkg {" ".join(arguments)} failed: {tries[-1].stdout.strip()}')
