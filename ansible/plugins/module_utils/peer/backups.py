"""The playbook's backup is a data directory of ZooKeeper, in a compressed tar file.

Its snapshot is the file that `picket backup` writes. A restore also takes such a file alone.
"""
import os
from pathlib import Path

from .. import durable
from . import places, room, system
from .board import Board

ARCHIVE = f'{places.TRANSIT}/backup.tar.gz'
UNPACKED = f'{places.TRANSIT}/backup'
SNAPSHOT_MAGIC = b'ZKSN'
SUMMARY = ('tree {znodes} znodes, {ephemerals} of them ephemeral, {sessions} sessions; '
           'state epoch {epoch}, zxid {zxid}; digest {digest}')
# If memory runs out, the kernel must not pick the server.
TOOL = ('choom', '-n', '1000', '--', 'nice', places.PROGRAM)


def make(board: Board, reader: int) -> str:
    """Copies the data while the server runs. Returns what the backup holds."""
    _empty_directory()
    # The backup and its archive exist at the same time, each about as large as the data at most.
    lack = room.shortage('The board', room.free_bytes(), 2 * board.data.size(), 'make a backup')
    if lack:
        raise system.Failure(lack)
    try:
        summary = _back_up()
        durable.write_text(ARCHIVE, '', 0o600, reader)
        system.run('tar', '--create', '--gzip', '--file', ARCHIVE, '--directory', UNPACKED,
                   'version-2')
    finally:
        durable.remove(UNPACKED)
    return summary


def _back_up() -> str:
    folder = Path(UNPACKED, 'version-2')
    file = Path(UNPACKED, 'tree.backup')
    # Only the controller will know whether the backup has arrived, so the metric stays as it is.
    done = system.attempt(*TOOL, 'backup', str(file), '--config', places.CONFIG, '--wait', '30',
                          '--allow-same-disk', '--no-record', '--json')
    report = system.json_in(done.stdout)
    if done.returncode != 0 or report is None:
        raise system.Failure(f'picket backup failed: {done.stdout.strip()}')
    folder.mkdir()
    file.rename(folder / f'snapshot.{int(report["zxid"], 16):x}')
    for name in ('currentEpoch', 'acceptedEpoch'):
        (folder / name).write_text(str(report['epoch']))
    return SUMMARY.format(**report)


def begin_restore(board: Board, checksum: str) -> None:
    if board.has_znodes():
        raise system.Failure(
            'A client has written znodes since this run started, and a restore never overwrites '
            'data. Stop the clients, and delete the data with picket.cluster.reset.'
        )
    durable.make_directory(places.TRANSIT)
    system.write_record(places.RESTORING, {'checksum': checksum, 'is_imported': False})


def restore(board: Board, sid: int, checksum: str, min_epoch: int) -> None:
    """Into a stopped peer that the controller has found empty."""
    source = ARCHIVE if is_snapshot(ARCHIVE) else _unpack()
    can_restore = os.path.isfile(source)
    if min_epoch and not can_restore:
        raise system.Failure('picket_min_epoch needs a backup with one snapshot, and this archive '
                             'has several: omit the variable.')
    # `picket restore` cannot replace a linked folder.
    board.data.set_aside(keeps_links=False)
    if can_restore:
        system.run(places.PROGRAM, 'restore', source, '--config', places.CONFIG, '--sid', str(sid),
                   '--yes', *(['--min-epoch', str(min_epoch)] if min_epoch else []))
    else:
        system.run(places.PROGRAM, 'import', source, '--to', places.CONFIG, '--sid', str(sid),
                   '--log-is-complete')
    board.data.give_to_peer()
    system.write_record(places.RESTORING, {'checksum': checksum, 'is_imported': True})
    durable.remove(places.TRANSIT)


def is_snapshot(path: str) -> bool:
    with open(path, 'rb') as file:
        return file.read(len(SNAPSHOT_MAGIC)) == SNAPSHOT_MAGIC


def _unpack() -> str:
    """Returns the archive's only snapshot, or else its directory."""
    _empty_directory()
    system.run('tar', '--extract', '--no-same-owner', '--file', ARCHIVE, '--directory', UNPACKED)
    snapshot, *others = Path(UNPACKED).glob('version-2/snapshot.*')
    # Inside version-2, it would be taken for a snapshot that lacks its log.
    return UNPACKED if others else str(snapshot.rename(Path(UNPACKED, 'tree.backup')))


def _empty_directory() -> None:
    durable.remove(UNPACKED)
    durable.make_directory(Path(UNPACKED).parent)
    os.mkdir(UNPACKED, 0o700)
