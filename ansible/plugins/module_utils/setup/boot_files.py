"""Edits cmdline.txt and config.txt, which the firmware of a Raspberry Pi reads at boot."""
import os
import re
from typing import Callable

from .. import durable
from ..peer.system import Failure
from ..wanted_file import WantedFile
from .changes import Changes

# Since Debian 12 the files are in the first, and the second holds notes with the same names.
BOOT_DIRECTORIES = ('/boot/firmware', '/boot')


def edit(changes: Changes, name: str, edited: Callable[[str], str]) -> None:
    """Does nothing on a board without that file, which is no Pi."""
    for directory in BOOT_DIRECTORIES:
        path = os.path.realpath(f'{directory}/{name}')
        text = durable.read_text(path)
        if text is not None:
            changes.write_for_next_boot(WantedFile(path, edited(text)))
            return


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
    section, in_force = '[all]', {}
    for line in map(str.strip, config.splitlines()):
        if line.startswith('['):
            section = line
        elif section == '[all]':
            # Overlays add up. Of any other setting, the last value counts.
            in_force[line if line.startswith('dtoverlay=') else line.rpartition('=')[0]] = line
    missing = [line for line in settings if line not in in_force.values()]
    if not missing:
        return config
    return '\n'.join([config.rstrip('\n'), '', '# Added for Picket.', '[all]', *missing, ''])
