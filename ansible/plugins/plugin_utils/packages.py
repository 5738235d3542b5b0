"""Which of the Debian packages on the controller a board gets."""
import os
import re
from typing import Optional

from ..module_utils.ensemble_text import listed
from .inventory import Board
from .refusal import Refusal

FIRST_VERSION = '0.8.0'


def package_for(board: Board, directory: str, version: Optional[str], is_upgrade: bool,
                in_use: Optional[str]) -> Optional[str]:
    """The name of the file, or None where the board keeps what it has.

    `version` is the one asked for. Without it an upgrade takes the newest, and a new board the one
    that is `in_use` on the others, if that is still there.
    """
    installed, architecture = board.found['version'], board.found['architecture']
    if is_unsupported(installed):
        installed = None
    if installed is not None and (not is_upgrade or installed == version):
        return None
    if is_unsupported(version):
        raise Refusal(f'picket_version is {version}, but the playbooks install only '
                      f'{FIRST_VERSION} or later: change or remove the variable.')
    names = os.listdir(directory) if os.path.isdir(directory) else []
    pattern = rf'picket_([^_]+)_{re.escape(architecture)}\.deb'
    files = {found[1]: name for name in names
             if (found := re.fullmatch(pattern, name)) and not is_unsupported(found[1])}
    if not files or version not in (None, *files):
        there = f' Available: {listed(sorted(files, key=order_of))}.' if files else ''
        floor = '' if version else f' ({FIRST_VERSION} or later)'
        raise Refusal(
            f'{board} needs picket_{version or "VERSION"}_{architecture}.deb{floor}, which is not '
            f'in {directory}.{there} Build it with npm run package, or set picket_packages to the '
            'directory that contains it.'
        )
    if version is not None:
        return files[version]
    newest = max(files, key=order_of)
    if installed is not None and order_of(newest) < order_of(installed):
        raise Refusal(
            f'{board} has {installed}, but the newest package in {directory} is {newest}. To '
            f'downgrade, pass -e picket_version={newest}.'
        )
    if not is_upgrade and in_use in files:
        return files[in_use]
    return None if newest == installed else files[newest]


def is_unsupported(version: Optional[str]) -> bool:
    """Pre-releases of FIRST_VERSION are supported."""
    return version is not None and order_of(version) < order_of(f'{FIRST_VERSION}~')


def room_for(path: str) -> int:
    """Bytes, packed and unpacked. An estimate, because the controller may have no dpkg to ask."""
    packed = os.path.getsize(path)
    return packed + min(6 * packed, 135 << 20)


def order_of(version: str) -> list:
    """Sorts as dpkg does: numbers by their value, and ~ before everything, even the end."""
    def weight(char: str) -> int:
        return -1 if char == '~' else ord(char) + (0 if char.isalpha() else 256)

    parts = re.findall(r'(\D*)(\d*)', version)
    return [([*map(weight, text), 0], int(number or 0)) for text, number in parts]
