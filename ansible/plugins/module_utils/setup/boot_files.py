"""Edits cmdline.txt and config.txt, which the firmware of a Raspberry Pi reads at boot."""
import os
import re
from typing import Callable, Iterator

from .. import durable
from ..peer.system import Failure
from ..wanted_file import WantedFile
from .changes import Changes

# Since Debian 12 the files are in the first, and the second holds notes with the same names.
BOOT_DIRECTORIES = ('/boot/firmware', '/boot')


def edit(changes: Changes, name: str, edited: Callable[[str], str]) -> None:
    """Does nothing on a board with neither file, which is no Pi."""
    directory = next((each for each in BOOT_DIRECTORIES
                      if _existing([f'{each}/config.txt', f'{each}/{name}'])), None)
    if directory is None:
        return
    paths = _command_lines(directory) if name == 'cmdline.txt' else [f'{directory}/{name}']
    if not paths:
        changes.warn(f'has no cmdline.txt where {directory}/config.txt points. Set the kernel '
                     'arguments in its boot loader: see picket help reference/ansible.')
    for path in map(os.path.realpath, paths):
        file = WantedFile(path, edited(durable.read_text(path)))
        if file.differs() and os.statvfs(path).f_flag & os.ST_RDONLY:
            raise Failure(f'{path} must change, but is read-only. Run "sudo mount -o remount,rw '
                          f'{directory}" on the board, then run the playbook again.')
        changes.write_for_next_boot(file)


def with_arguments(cmdline: str, add: tuple[str, ...] = (), drop: str = '') -> str:
    """`drop` is a regular expression for whole arguments. An unchanged text keeps its spacing."""
    if len(cmdline.strip().splitlines()) != 1:
        raise Failure('cmdline.txt must be exactly one line. Check that the boot partition is '
                      'mounted, and put all kernel arguments on the first line.')
    words = re.findall(r'(?:"[^"]*"|\S)+', cmdline)
    # What follows "--" is for init, not for the kernel.
    end = words.index('--') if '--' in words else len(words)
    kept = [word for word in words[:end] if not re.fullmatch(drop, word)]
    wanted = kept + [word for word in add if word not in kept] + words[end:]
    return cmdline if wanted == words else ' '.join(wanted) + '\n'


def with_settings(config: str, settings: tuple[str, ...]) -> str:
    """Appends to config.txt the settings that do not yet hold for all models."""
    # Overlays add up. Of any other setting, the last value counts.
    in_force = {line if line.startswith('dtoverlay=') else line.rpartition('=')[0]: line
                for line, is_for_all in _lines(config) if is_for_all}
    missing = [line for line in settings if line not in in_force.values()]
    if not missing:
        return config
    return '\n'.join([config.rstrip('\n'), '', '# Added for Picket.', '[all]', *missing, ''])


def _command_lines(directory: str) -> list[str]:
    """Ubuntu 25.10 has one in current/, and one in new/ while a kernel awaits its first boot."""
    values = {'os_prefix': [''], 'cmdline': ['cmdline.txt']}
    for line, is_for_all in _lines(durable.read_text(f'{directory}/config.txt') or ''):
        key, _, value = line.partition('=')
        if key in values:
            values[key] = [value] if is_for_all else [*values[key], value]

    def below(prefixes: list[str]) -> list[str]:
        return _existing([f'{directory}/{"" if name.startswith("/") else prefix}{name}'
                          for prefix in prefixes for name in values['cmdline']])

    # The firmware ignores a prefix that leads to no system.
    return below(values['os_prefix']) or below([''])


def _lines(config: str) -> Iterator[tuple[str, bool]]:
    """Each line of config.txt, and whether it applies to every model and every boot."""
    section = '[all]'
    for line in map(str.strip, config.splitlines()):
        if line.startswith('['):
            section = line
        else:
            yield line, section == '[all]'


def _existing(paths: list[str]) -> list[str]:
    return [path for path in dict.fromkeys(paths) if os.path.isfile(path)]
