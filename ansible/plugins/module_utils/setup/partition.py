"""Mounts a partition of its own at the peer's data directory, and formats it if it is blank.

Picket's units name that directory as their StateDirectory, so systemd starts them only once the
mount unit that is written here has succeeded.
"""
import os
import uuid
from pathlib import Path
from typing import Optional

from ..peer import system
from ..peer.places import DATA, UNITS
from ..wanted_file import WantedFile
from . import services
from .changes import Changes, settings_file

UNIT = 'var-lib-picket.mount'
LABEL = 'picket'
BLKID_FOUND_NOTHING = 2


def set_up(changes: Changes, device: str) -> None:
    if not Path(device).is_block_device():
        raise _refusal(device, 'which is not a block device. Plug it in, or choose one from lsblk')
    is_in_use = os.path.ismount(DATA) and os.stat(DATA).st_dev == os.stat(device).st_rdev
    if not is_in_use:
        _check_mountable(device)
    identity = _ext4_uuid(device, is_in_use)
    if identity is None:
        identity = str(uuid.uuid4())
        # Without lazy initialisation, whose writes would delay the peer's flushes later.
        changes.run('mkfs.ext4', '-q', '-L', LABEL, '-U', identity, '-m', '0', '-b', '4096',
                    '-i', '262144', '-E', 'lazy_itable_init=0,lazy_journal_init=0', device)
    changes.configure(UNIT, [_mount_unit(identity)], services.reload_units)
    services.keep_running(changes, UNIT)


def _check_mountable(device: str) -> None:
    if os.path.ismount(DATA) or os.path.islink(DATA):
        raise _refusal(device, f'but {DATA} is already a mount point or link. Use the partition '
                               f'that "findmnt -T {DATA}" shows, or unset the variable')
    if os.path.isdir(DATA) and os.listdir(DATA):
        raise _refusal(device, f'but mounting it would hide the files in {DATA}. Stop picket and '
                               'picket-host on this board, and move the files onto the partition')
    try:
        # The kernel refuses O_EXCL for a device that is mounted, swap, or part of a volume.
        with open(os.open(device, os.O_RDONLY | os.O_EXCL), 'rb') as file:
            # blkid reports a device that cannot be read as it does a blank one.
            file.read(1024 * 1024)
    except OSError as error:
        raise _refusal(device, f'which is in use or unreadable ({error.strerror}). Unmount it, '
                               'or choose another partition') from None


def _ext4_uuid(device: str, is_in_use: bool) -> Optional[str]:
    """None for a blank partition. Refuses one that holds anything of somebody else."""
    remedy = f'Choose another partition, or erase this one with "wipefs --all {device}"'
    probe = system.attempt('blkid', '--probe', '--output', 'export', device)
    if probe.returncode not in (0, BLKID_FOUND_NOTHING):
        raise _refusal(device, f'whose content is unknown ({probe.stdout.strip()}). {remedy}')
    found = dict(line.split('=', 1) for line in probe.stdout.splitlines() if '=' in line)
    content = found.get('TYPE', 'a partition table' if 'PTTYPE' in found else None)
    if content is None:
        return None
    if content != 'ext4':
        raise _refusal(device, f'which holds {content}, not ext4. {remedy}')
    # systemd would hand such files to the user picket, and a purge would delete them.
    if not is_in_use and found.get('LABEL') != LABEL and _has_foreign_files(device):
        raise _refusal(device, f'which holds files that do not belong to Picket. {remedy}')
    return found['UUID']


def _has_foreign_files(device: str) -> bool:
    """Reads the top directory without mounting: lines of /inode/mode/uid/gid/name/size/."""
    lines = system.run('debugfs', '-R', 'ls -p', device).splitlines()
    entries = [line.split('/') for line in lines if line.count('/') == 7]
    names = {entry[5] for entry in entries if entry[1] != '0'}
    return 'myid' not in names and names - {'lost+found'} != {'.', '..'}


def _mount_unit(identity: str) -> WantedFile:
    """By UUID, because names such as /dev/sda1 can change from boot to boot."""
    path = f'/dev/disk/by-uuid/{identity}'
    check = system.run('systemd-escape', '--path', '--template=systemd-fsck@.service', path).strip()
    return settings_file(
        f'{UNITS}/{UNIT}',
        '[Unit]', 'Description=Data partition of Picket', f'Requires={check}', f'After={check}', '',
        '[Mount]', f'What={path}', f'Where={DATA}', 'Type=ext4',
        'Options=noatime,nodev,nosuid,nofail,errors=remount-ro', '',
        '[Install]', 'WantedBy=local-fs.target')


def _refusal(device: str, why: str) -> system.Failure:
    return system.Failure(f'picket_base_partition is {device}, {why}.')
