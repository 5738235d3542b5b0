"""A backup is the peer's export, a data directory of ZooKeeper, in a compressed tar file.

A restore also takes the snapshot that the AdminServer sends.
"""
import os
from pathlib import Path

from .. import durable
from . import places, room, system
from .board import Board

ARCHIVE = f'{places.TRANSIT}/backup.tar.gz'
UNPACKED = f'{places.TRANSIT}/backup'
SNAPSHOT_MAGIC = b'ZKSN'


def make(board: Board, reader: int) -> str:
    """The peer steps aside while its data are read. Returns what the backup holds."""
    _empty_directory()
    # Export and archive are there at the same time, each about as large as the tree at most.
    lack = room.shortage('The board', room.free_bytes(), 2 * board.data.size(), 'make a backup')
    if lack:
        raise system.Failure(lack)
    system.run('systemctl', 'stop', places.UNIT)
    try:
        said = system.run(places.PROGRAM, 'export', places.CONFIG, '--to', UNPACKED)
    finally:
        system.start(places.UNIT)
    durable.write_text(ARCHIVE, '', 0o600, reader)
    system.run('tar', '--create', '--gzip', '--file', ARCHIVE, '--directory', UNPACKED, 'version-2')
    durable.remove(UNPACKED)
    lines = [line for line in said.splitlines() if line.startswith(('tree', 'state', 'digest'))]
    return '; '.join(' '.join(line.split()) for line in lines)


def begin_restore(board: Board, checksum: str) -> None:
    if board.has_znodes():
        raise system.Failure(
            'A client has written znodes since this run began, and a restore overwrites none. '
            'Stop the clients, and delete the data with picket.cluster.reset.'
        )
    durable.make_directory(places.TRANSIT)
    system.write_record(places.RESTORING, {'checksum': checksum, 'is_imported': False})


def restore(board: Board, sid: int, checksum: str) -> None:
    """Into a stopped peer that the controller has found empty."""
    source = ARCHIVE if is_snapshot(ARCHIVE) else _unpack()
    board.data.set_aside()
    system.run(places.PROGRAM, 'import', source, '--to', places.CONFIG, '--sid', str(sid),
               '--log-is-complete')
    board.data.give_to_peer()
    system.write_record(places.RESTORING, {'checksum': checksum, 'is_imported': True})
    durable.remove(places.TRANSIT)


def is_snapshot(path: str) -> bool:
    with open(path, 'rb') as file:
        return file.read(len(SNAPSHOT_MAGIC)) == SNAPSHOT_MAGIC


def _unpack() -> str:
    _empty_directory()
    system.run('tar', '--extract', '--no-same-owner', '--file', ARCHIVE, '--directory', UNPACKED)
    return UNPACKED


def _empty_directory() -> None:
    durable.remove(UNPACKED)
    durable.make_directory(Path(UNPACKED).parent)
    os.mkdir(UNPACKED, 0o700)
