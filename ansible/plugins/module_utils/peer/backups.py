"""The playbook's backup is a data directory of ZooKeeper, in a compressed tar file.

Its snapshot is the file that `picket backup` writes. A restore also takes such a file alone.
"""
import json
import os
import re
from pathlib import Path
from typing import Optional

from .. import durable
from ..ensemble import COUNTER
from . import places, room, system
from .board import Board

ARCHIVE = f'{places.TRANSIT}/backup.tar.gz'
UNPACKED = f'{places.TRANSIT}/backup'
LIVE_COPY = f'{places.TRANSIT}/live-copy'
SNAPSHOT_MAGIC = b'ZKSN'
COPY_ATTEMPTS = 5
# How `picket backup` exits if the package, or the server that runs, is too old for it.
UNSUPPORTED_EXIT_CODES = (2, 42)
SUMMARY = ('tree {znodes} znodes, {ephemerals} of them ephemeral, {sessions} sessions; '
           'state epoch {epoch}, zxid {zxid}; digest {digest}')
# An export holds a second tree in memory. If that runs out, the kernel must not pick the server.
TOOL = ('choom', '-n', '1000', '--', 'nice', places.PROGRAM)


def make(board: Board, reader: int) -> str:
    """Copies the data while the server runs. Returns what the backup holds."""
    durable.remove(LIVE_COPY)
    _empty_directory()
    # Two of copy, export and archive exist at a time, each about as large as the data at most.
    lack = room.shortage('The board', room.free_bytes(), 2 * board.data.size(), 'make a backup')
    if lack:
        raise system.Failure(lack)
    try:
        summary = _back_up() or _export_live(board)
        durable.write_text(ARCHIVE, '', 0o600, reader)
        system.run('tar', '--create', '--gzip', '--file', ARCHIVE, '--directory', UNPACKED,
                   'version-2')
    finally:
        durable.remove(UNPACKED)
    return summary


def read_report(output: str) -> tuple:
    """The zxid and a summary of an export, from its text. The zxid may be None."""
    reached = re.search(r'(?m)^state .* zxid (0x[0-9a-f]+)', output)
    lines = [line for line in output.splitlines() if line.startswith(('tree', 'state', 'digest'))]
    return reached and int(reached[1], 16), '; '.join(' '.join(line.split()) for line in lines)


def _back_up() -> Optional[str]:
    """None if this board has no `picket backup`."""
    folder = Path(UNPACKED, 'version-2')
    file = Path(UNPACKED, 'tree.backup')
    # Only the controller will know whether the backup has arrived, so the metric stays as it is.
    done = system.attempt(*TOOL, 'backup', str(file), '--config', places.CONFIG, '--wait', '30',
                          '--allow-same-disk', '--no-record', '--json')
    if done.returncode in UNSUPPORTED_EXIT_CODES:
        return None
    report = _json_in(done.stdout)
    if done.returncode != 0 or report is None:
        raise system.Failure(f'picket backup failed: {done.stdout.strip()}')
    folder.mkdir()
    file.rename(folder / f'snapshot.{int(report["zxid"], 16):x}')
    for name in ('currentEpoch', 'acceptedEpoch'):
        (folder / name).write_text(str(report['epoch']))
    return SUMMARY.format(**report)


def _json_in(output: str) -> Optional[dict]:
    """Warnings may come before and after it."""
    start = re.search(r'(?m)^\{$', output)
    return json.JSONDecoder().raw_decode(output, start.start())[0] if start else None


def _export_live(board: Board) -> str:
    """For versions up to 0.2.0. A copy in which the server changed a file is made again."""
    zxid = (board.ask() or {}).get('Zxid')
    if zxid is None:
        raise system.Failure('The server on this board has stopped serving: see picket status')
    # In this order, because a snapshot must not be newer than the journal.
    folders = [f'{board.data.data_dir}/snapshots', f'{board.data.log_dir}/journal']
    for _ in range(COPY_ATTEMPTS):
        _empty_directory()
        os.mkdir(LIVE_COPY, 0o700)
        try:
            # cp also fails for a file that was purged meanwhile, so the verification decides.
            copied = system.attempt('cp', '--recursive', '--dereference', *folders, LIVE_COPY)
            done = system.attempt(*TOOL, 'log', 'verify', LIVE_COPY)
            if done.returncode == 0:
                done = system.attempt(*TOOL, 'export', LIVE_COPY, '--to', UNPACKED)
        finally:
            durable.remove(LIVE_COPY)
        reached, summary = read_report(done.stdout) if done.returncode == 0 else (None, '')
        if reached is not None and _has_reached(reached, int(zxid, 16)):
            return summary
    raise system.Failure(
        f'None of {COPY_ATTEMPTS} copies was intact and reached zxid {zxid}. Try again when there '
        f'are fewer writes. The last attempt: {(copied.stdout + done.stdout).strip()}'
    )


def _has_reached(copied: int, served: int) -> bool:
    """The zxid that opens an epoch belongs to no transaction."""
    return copied >= served or not served & COUNTER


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
    usage = system.attempt(places.PROGRAM, 'restore', '--help').stdout
    # Versions up to 0.2.0 have no `picket restore`.
    can_restore = '--dry-run' in usage and os.path.isfile(source)
    if min_epoch and not (can_restore and '--min-epoch' in usage):
        raise system.Failure('picket_min_epoch needs a Picket version after 0.3.0, and a backup '
                             'with one snapshot. Upgrade the package, or omit the variable.')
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
