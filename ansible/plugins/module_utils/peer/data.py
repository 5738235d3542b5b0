"""The data of a peer. Its directories may hold other files, which are left alone."""
import fnmatch
import itertools
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Optional

from .. import durable, written_text
from . import places, system

ASIDE = 'set-aside'
# The files hold every znode, whatever its ACL is.
DIRECTORY_MODE = 0o750
# As in node/storage/log/layout.ts. Up to `snapshots`, the order is that of `picket set-aside`, in
# which an interrupted move cannot let the server vote with partial data.
NAMES = ('initialize', 'journal', 'ensemble', 'superseded', 'voters', 'diverged*', 'snapshots',
         'picket.recovery', 'picket.unfinished', 'myid', 'picket.lock', 'picket.flock',
         'picket-peer.sock', 'picket-power.sock', 'picket-power.json', 'fault-history',
         'last-backup', 'lineage', 'served-config', 'picket-reserve.sock')


@dataclass(frozen=True)
class Data:
    data_dir: str
    log_dir: str

    @staticmethod
    def of(settings: dict) -> 'Data':
        data_dir = settings.get('dataDir') or places.DATA
        return Data(data_dir, settings.get('dataLogDir') or data_dir)

    @property
    def directories(self) -> list:
        return sorted({self.data_dir, self.log_dir})

    @property
    def has_journal(self) -> bool:
        return any(Path(self.log_dir, 'journal').glob('*.seg'))

    @property
    def remembers_voters(self) -> bool:
        return Path(self.data_dir, 'voters').exists()

    @property
    def is_repairing(self) -> bool:
        return Path(self.data_dir, 'snapshots', 'repair').exists()

    @property
    def blocks_rollback(self) -> bool:
        """As in node/storage/log/recovery-file.ts."""
        return (durable.read_text(f'{self.data_dir}/picket.recovery') or '').startswith('#')

    @property
    def sid(self) -> Optional[int]:
        myid = Path(self.data_dir, 'myid')
        try:
            return written_text.sid_in(myid.read_bytes()) if myid.is_file() else None
        except written_text.Undecodable as error:
            raise system.Failure(f'{myid} {error}') from None

    def entries(self, patterns: tuple = NAMES) -> list:
        return [
            Path(directory, name)
            for pattern in patterns
            for directory in self.directories
            if os.path.isdir(directory)
            for name in fnmatch.filter(os.listdir(directory), pattern)
        ]

    def size(self) -> int:
        """Bytes of journal and snapshots."""
        folders = map(str, self.entries(('journal', 'snapshots')))
        # du goes on where the peer has just deleted a file.
        return int(system.attempt('du', '--bytes', '--total', *folders).stdout.split()[-2])

    def give_to_peer(self) -> None:
        owner = f'{places.USER}:'
        system.run('chown', owner, *self.directories)
        for entry in self.entries():
            system.run('chown', '--recursive', '--no-dereference', owner, str(entry))
        system.flush(*self.directories)

    def set_aside(self, keeps_links: bool = True) -> None:
        """Like `picket set-aside`, but also moves `myid` and the other files of the server."""
        self._require_journal()
        entries: list[Path] = []
        for entry in self.entries():
            # A link or mount point stays, so that new data is written to the same disk.
            is_elsewhere = (entry.is_symlink() or entry.is_mount()) and not entry.is_file()
            if not (keeps_links and is_elsewhere):
                entries.append(entry)
                continue
            if entry.name == 'snapshots' and os.path.lexists(entry / 'history'):
                entries.append(entry / 'history')
            entries += _data_files(entry)
        names = (f'{ASIDE}.{number}' for number in itertools.count(1))
        name = next(it for it in names
                    if not any(os.path.lexists(entry.parent / it) for entry in entries))
        for entry in entries:
            aside, owner = entry.parent / name, entry.parent.stat()
            durable.make_directory(aside, DIRECTORY_MODE)
            os.chown(aside, owner.st_uid, owner.st_gid)
            durable.move(entry, aside / entry.name)

    def copy_to(self, target: 'Data') -> None:
        # A link may lead to the source, and `give_to_peer` does not follow links.
        target.set_aside(keeps_links=False)
        for entry in self.entries():
            directory = target.log_dir if entry.name == 'journal' else target.data_dir
            durable.make_directory(directory, DIRECTORY_MODE)
            if entry.exists() and not entry.is_socket():
                system.run('cp', '--archive', '--dereference', str(entry), directory)
                system.run('chmod', '--recursive', 'g-w,o=', f'{directory}/{entry.name}')

    def delete(self) -> None:
        for entry in self.entries((*NAMES, f'{ASIDE}.*')):
            durable.remove(entry)

    def _require_journal(self) -> None:
        """A journal on an unmounted disk would reappear later, without its ensemble id."""
        journal, snapshots = Path(self.log_dir, 'journal'), Path(self.data_dir, 'snapshots')
        parent = journal if os.path.lexists(journal) else journal.parent
        was_interrupted = any(parent.glob(f'{ASIDE}.*')) or self.entries(('picket.unfinished',))
        if _data_files(snapshots) and not _data_files(journal) and not was_interrupted:
            raise system.Failure(
                f'{journal} contains no journal, but {snapshots} exists. Mount the disk of the '
                f'journal. Only if the journal is permanently lost, move {snapshots} away.'
            )


def _data_files(folder: Path) -> list[Path]:
    """Oldest first: the server refuses a journal that lacks its beginning, but not its end."""
    files = (it for it in folder.glob('*') if it.is_file() and not it.is_symlink())
    return sorted(it for it in files if not it.name.startswith('picket.'))


def unused(path: Path) -> Path:
    """The path with the first number behind it that no file has."""
    numbered = (Path(f'{path}.{number}') for number in itertools.count(1))
    return next(each for each in numbered if not os.path.lexists(each))


def is_open_to_service(directory: str) -> bool:
    """The service sees no homes and no temporary files, and runs as a user without privileges."""
    path = Path(directory).resolve()
    if any(path.is_relative_to(top) for top in ('/home', '/root', '/tmp', '/var/tmp', '/run')):
        return False
    above = [parent for parent in path.parents if parent.exists() and str(parent) != places.DATA]
    return all(parent.stat().st_mode & 0o001 for parent in above)
