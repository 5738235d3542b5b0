/**
 * Moves a stopped server's data into a numbered directory beside it. Nothing is deleted or copied,
 * and `myid` stays. Ansible's peer/data.py follows the same rules, and has the same tests.
 */
import fs from 'node:fs';
import path from 'node:path';
import { errorMessage } from '../../core/system-error.ts';
import { JournalMissingError, StorageError } from '../log/errors.ts';
import {
  BOOTSTRAP_MARKER,
  type DataDirs,
  DIVERGED_NAME,
  ENSEMBLE_FILE_NAME,
  JOURNAL_NAME,
  SET_ASIDE_NAME,
  SNAPSHOTS_NAME,
  SUPERSEDED_FILE_NAME,
  VOTERS_FILE_NAME,
} from '../log/layout.ts';
import { lockDirectories } from '../log/lock/lock-file.ts';
import { OsDisk } from '../log/os-disk.ts';
import { updateRecoveryFile } from '../log/recovery-file.ts';
import { keptDirectoryOf } from '../log/snapshots/kept-names.ts';

const PREFIX = `${SET_ASIDE_NAME}.`;

export interface MovedData {
  /** The directories that now hold the data; none if there was no data. */
  readonly targets: readonly string[];
  readonly hasJournal: boolean;
}

/** Takes the lock, and sets the data aside. Throws StorageError. */
export function lockAndSetAside(dirs: DataDirs): MovedData {
  const directories = [...new Set([dirs.dataDir, dirs.dataLogDir])].filter(fs.existsSync);
  const lock = lockDirectories(directories);
  try {
    const moved = setAside(dirs);
    // An empty server has nothing left to recover.
    updateRecoveryFile(dirs.dataDir, { plan: null });
    return moved;
  } finally {
    lock.release();
  }
}

/** The caller must hold the lock. Throws StorageError. */
export function setAside({ dataDir, dataLogDir }: DataDirs): MovedData {
  const dataPath = (name: string): string => path.resolve(dataDir, name);
  const journal = path.resolve(dataLogDir, JOURNAL_NAME);
  const snapshots = dataPath(SNAPSHOTS_NAME);
  // Refuse if the journal is missing: it may be on an unmounted disk. It would reappear after a
  // remount, but its ensemble id file would have been moved away, so the old journal could be
  // mistaken for data of the current ensemble.
  if (containsData(snapshots) && !containsData(journal) && !wasSetAside(journal)) {
    throw new JournalMissingError(journal, snapshots);
  }
  const kept = new OsDisk().statSync(keptDirectoryOf(snapshots))
    ? [keptDirectoryOf(snapshots)]
    : [];
  const listKeptFolder = (source: string): string[] => (source === snapshots ? kept : []);
  // In this order, an interrupted run cannot let the server vote with partial data. The bootstrap
  // marker goes first because it would give an empty server a vote. The snapshots go last because
  // the server refuses to start with snapshots but no journal.
  const sources = [
    dataPath(BOOTSTRAP_MARKER),
    journal,
    ...[ENSEMBLE_FILE_NAME, SUPERSEDED_FILE_NAME, VOTERS_FILE_NAME, DIVERGED_NAME].map(dataPath),
    snapshots,
  ].filter((it) => containsData(it) || listKeptFolder(it).length > 0);
  const moves = sources.map((source) => ({ source, movesContentsOnly: isLinkOrMount(source) }));
  const parents = moves.map(({ source, movesContentsOnly }) =>
    movesContentsOnly ? source : path.dirname(source),
  );
  const name = findUnusedName(parents);
  for (const { source, movesContentsOnly } of moves) {
    const entries = movesContentsOnly
      ? [...listKeptFolder(source), ...listDataFiles(source)]
      : [source];
    for (const entry of entries) moveInto(path.join(path.dirname(entry), name), entry);
  }
  const targets = [...new Set(parents)].map((parent) => path.join(parent, name));
  return { targets, hasJournal: sources.includes(journal) };
}

function containsData(source: string): boolean {
  const stat = fs.statSync(source, { throwIfNoEntry: false });
  return stat !== undefined && (!stat.isDirectory() || listDataFiles(source).length > 0);
}

/** Whether an interrupted run may have moved the journal already. */
function wasSetAside(journal: string): boolean {
  const directory = fs.lstatSync(journal, { throwIfNoEntry: false })
    ? journal
    : path.dirname(journal);
  return fs.existsSync(directory) && fs.readdirSync(directory).some((it) => it.startsWith(PREFIX));
}

/** A symlink or mount point must stay, so that new data is written to the same disk. */
export function isLinkOrMount(source: string): boolean {
  const stat = fs.statSync(source);
  const isMountPoint = stat.dev !== fs.statSync(path.dirname(source)).dev;
  return stat.isDirectory() && (isMountPoint || fs.lstatSync(source).isSymbolicLink());
}

/**
 * Oldest first. An interrupted move then leaves a journal without its beginning, which the server
 * refuses to load, instead of one that silently lacks the latest writes.
 */
export function listDataFiles(directory: string): string[] {
  const names = new OsDisk().listSync(directory).filter((name) => !name.startsWith('picket.'));
  return names.map((name) => path.join(directory, name));
}

export function findUnusedName(parents: readonly string[]): string {
  for (let number = 1; ; number += 1) {
    const name = `${PREFIX}${number}`;
    if (!parents.some((parent) => fs.existsSync(path.join(parent, name)))) return name;
  }
}

function moveInto(directory: string, entry: string): void {
  const disk = new OsDisk();
  try {
    disk.makeDirectorySync(directory);
    disk.renameSync(entry, path.join(directory, path.basename(entry)));
    disk.syncDirectorySync(directory);
    disk.syncDirectorySync(path.dirname(entry));
  } catch (error) {
    const problem = `cannot move ${entry} into ${directory}: ${errorMessage(error)}`;
    const remedy =
      'Nothing was deleted. Fix the cause and run the command again as the owner of the data';
    throw new StorageError('SetAsideError', problem, remedy);
  }
}
