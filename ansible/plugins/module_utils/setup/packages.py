"""Installs Debian packages, also after a power cut in the middle of an installation."""
from pathlib import Path

from .. import durable
from ..peer import system
from .changes import Changes

# A new board updates itself at its first boot, and holds the lock of dpkg meanwhile.
APT = (
    'apt-get', '--quiet', '--yes', '--no-install-recommends',
    '-o', 'DPkg::Lock::Timeout=300', '-o', 'DPkg::Options::=--force-confold',
)
# Exists from the start of an installation until all its files are flushed.
INSTALLING = Path('/var/lib/picket-installing')


def install(changes: Changes, *names: str) -> None:
    if not names:
        return
    states = _states()
    if INSTALLING.exists() or any(states.get(name) != 'ok installed' for name in names):
        changes.make(f'install {" ".join(names)}', lambda: _install(names))


def is_installed(name: str) -> bool:
    return _states().get(name) == 'ok installed'


def _install(names: tuple[str, ...]) -> None:
    if INSTALLING.exists():
        _drop_downloads()
    durable.write_text(INSTALLING, '')
    # Either may fail while the installation can still succeed, so that one decides.
    system.attempt('dpkg', '--force-confold', '--configure', '--pending')
    system.attempt(*APT, 'update')
    states = _states()
    torn = [name for name, it in states.items() if 'reinstreq' in it or 'half-installed' in it]
    try:
        if torn or 'ok unpacked' in states.values():
            system.attempt(*APT, '--fix-broken', '--no-remove', 'install')
            system.attempt(*APT, '--reinstall', 'install', *torn)
        system.run(*APT, 'install', *names)
    except system.Failure as error:
        raise system.Failure(
            f'{" and ".join(names)} cannot be installed. Check that the board can reach its apt '
            f'mirror and has the correct date, then run the playbook again. {error}') from None
    finally:
        system.flush()
        durable.remove(INSTALLING)


def _states() -> dict[str, str]:
    form = '${Package} ${db:Status-Eflag} ${db:Status-Status}\n'
    lines = system.run('dpkg-query', '--show', '--showformat', form).splitlines()
    return dict(line.split(' ', 1) for line in lines if ' ' in line)


def _drop_downloads() -> None:
    """apt does not flush what it downloads, and would trust a list that was cut short."""
    system.attempt(*APT, 'clean')
    for file in Path('/var/lib/apt/lists').glob('*_*'):
        file.unlink()
