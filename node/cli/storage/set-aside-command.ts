/**
 * `picket set-aside FILE`: moves a stopped server's data into a numbered directory beside it, so
 * that the server can join its ensemble empty. Nothing is deleted or copied, and `myid` stays.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { loadConfigFile } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { printableLines } from '../../core/printable.ts';
import { errorMessage } from '../../core/system-error.ts';
import { shellQuote } from '../../formats/shell-quote.ts';
import { RECOVERY_PLAN_NAME } from '../../log/data-dir.ts';
import { JournalMissingError, StorageError } from '../../log/errors.ts';
import { lockDirectories } from '../../log/lock/lock-file.ts';
import { OsDisk } from '../../log/os-disk.ts';
import { BOOTSTRAP_MARKER } from '../../replica/bootstrap-marker.ts';
import { ENSEMBLE_FILE_NAME } from '../../replica/ensemble-file.ts';
import { formatObstacle, type StartDecision } from '../../replica/start-decision.ts';
import { SUPERSEDED_FILE_NAME } from '../../replica/superseded-file.ts';
import { VOTERS_FILE_NAME } from '../../replica/voters-file.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { withPicketInvocation } from '../invocation.ts';
import { predictStartAfter } from './start-prediction.ts';
import { runTool } from './tool-errors.ts';

/** The Ansible playbooks use the same prefix. */
const PREFIX = 'set-aside.';

export function runSetAside(file: string, wantsNewEnsemble: boolean): Promise<number> {
  return runTool('set-aside', async () => {
    const { config } = loadConfigFile(file);
    const start = predictStartAfter(config, 'empty', wantsNewEnsemble);
    const lines = describeMove(config, lockAndSetAside(config), start);
    process.stdout.write(`${printableLines(lines.join('\n'))}\n`);
    return ExitCode.ok;
  });
}

export interface MovedData {
  /** The directories that now hold the data; none if there was no data. */
  readonly targets: readonly string[];
  readonly hasJournal: boolean;
}

/** Takes the lock, and sets the data aside. Throws StorageError. */
export function lockAndSetAside(config: PeerConfig): MovedData {
  const directories = [...new Set([config.dataDir, config.dataLogDir])].filter(fs.existsSync);
  const lock = lockDirectories(directories);
  try {
    const moved = setAside(config);
    // An empty server has nothing left to recover.
    fs.rmSync(path.join(config.dataDir, RECOVERY_PLAN_NAME), { force: true });
    return moved;
  } finally {
    lock.release();
  }
}

/** The caller must hold the lock. Throws StorageError. */
export function setAside({ dataDir, dataLogDir }: PeerConfig): MovedData {
  const dataPath = (name: string): string => path.resolve(dataDir, name);
  const journal = path.resolve(dataLogDir, 'journal');
  const snapshots = dataPath('snapshots');
  // Refuse if the journal is missing: it may be on an unmounted disk. It would reappear after a
  // remount, but its ensemble id file would have been moved away, so the old journal could be
  // mistaken for data of the current ensemble.
  if (containsData(snapshots) && !containsData(journal) && !wasSetAside(journal)) {
    throw new JournalMissingError(journal, snapshots);
  }
  // In this order, an interrupted run cannot let the server vote with partial data. The bootstrap
  // marker goes first because it would give an empty server a vote. The snapshots go last because
  // the server refuses to start with snapshots but no journal.
  const sources = [
    dataPath(BOOTSTRAP_MARKER),
    journal,
    ...[ENSEMBLE_FILE_NAME, SUPERSEDED_FILE_NAME, VOTERS_FILE_NAME, 'diverged', 'snapshots'].map(
      dataPath,
    ),
  ].filter(containsData);
  const moves = sources.map((source) => ({ source, movesContentsOnly: isLinkOrMount(source) }));
  const parents = moves.map(({ source, movesContentsOnly }) =>
    movesContentsOnly ? source : path.dirname(source),
  );
  const name = findUnusedName(parents);
  for (const { source, movesContentsOnly } of moves) {
    const entries = movesContentsOnly ? listDataFiles(source) : [source];
    for (const entry of entries) moveInto(path.join(path.dirname(entry), name), entry);
  }
  const targets = [...new Set(parents)].map((parent) => path.join(parent, name));
  return { targets, hasJournal: sources.includes(journal) };
}

function describeMove(
  config: PeerConfig,
  { targets, hasJournal }: MovedData,
  start: StartDecision,
): string[] {
  if (targets.length === 0) return [`There is no data to set aside in ${config.dataDir}.`];
  const isSelfContained = targets.length === 1 && hasJournal;
  return [
    `Moved the data to ${targets.join(' and ')}. Nothing was deleted.`,
    ...(isSelfContained
      ? [withPicketInvocation(`To read it: picket log dump ${shellQuote(targets[0] ?? '')}`)]
      : []),
    describeStart(config, start),
  ];
}

function describeStart({ mode }: PeerConfig, start: StartDecision): string {
  if ('reason' in start) return `The server cannot serve yet: ${formatObstacle(start)}.`;
  if (mode === 'standalone') return 'This server is standalone, so it starts with an empty tree.';
  return start.kind === 'found' && start.isAlone
    ? 'This server is the only voter, so it starts a new ensemble with an empty tree.'
    : 'Start the server. It copies the tree from the leader of its ensemble.';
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
