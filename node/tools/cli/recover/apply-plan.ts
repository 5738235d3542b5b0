/**
 * Changes the data of a stopped server according to a recovery plan. The plan is stored before the
 * first change and removed after the last. In between, no server starts, and every step can be
 * repeated, so an interrupted run is finished by running the command again.
 *
 * The caller must hold the lock. All functions throw StorageError or system errors.
 */

import { randomBytes, randomInt } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { type EnsembleId, isEnsembleIdText } from '../../../core/zab/identity.ts';
import type { JournalRecord } from '../../../core/zab/journal-record.ts';
import { isReconfiguration } from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { parseConfigVersion } from '../../../core/zab/voter-list.ts';
import { StorageError } from '../../../storage/log/errors.ts';
import { recoverJournal } from '../../../storage/log/journal/recovery.ts';
import {
  BOOTSTRAP_MARKER,
  ENSEMBLE_FILE_NAME,
  JOURNAL_NAME,
  journalDirectoryOf,
  RECOVERY_PLAN_NAME,
  SNAPSHOTS_NAME,
  STAGING_NAME,
  SUPERSEDED_FILE_NAME,
  snapshotDirectoryOf,
  VOTERS_FILE_NAME,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readRecoveryFile, updateRecoveryFile } from '../../../storage/log/recovery-file.ts';
import { keptDirectoryOf } from '../../../storage/log/snapshots/kept-names.ts';
import { readKept, releaseKeptIfEnough } from '../../../storage/log/snapshots/kept-space.ts';
import {
  findUnusedName,
  isLinkOrMount,
  listDataFiles,
  setAside,
} from '../../../storage/offline/set-aside.ts';
import {
  formatEnsembleFile,
  readJournalId,
  readOrigin,
  writeJournalId,
} from '../../../storage/replica/ensemble-file.ts';
import { writeStateFileSync } from '../../../storage/replica/state-file.ts';
import type { RecoveryPlan } from './decision.ts';
import { closeOpenSessions } from './open-sessions.ts';

const PLAN_FORMAT = 1;
/** The recovery and the server's next start each write a segment. */
const HEADROOM_SEGMENTS = 4;

const disk = new OsDisk();

/** The plan of an interrupted run, or null. */
export function readPlan(dataDir: string): RecoveryPlan | null {
  const file = path.join(dataDir, RECOVERY_PLAN_NAME);
  const text = readRecoveryFile(dataDir).plan;
  if (text === null) return null;
  const plan = decodePlan(text);
  if (plan !== null) return plan;
  const remedy = `See ${helpCommand('operate/recovery#undoing-a-recovery')}`;
  throw new StorageError('RecoveryPlanError', `${file} is not a valid recovery plan`, remedy);
}

export function storePlan(dataDir: string, plan: RecoveryPlan): void {
  const text = JSON.stringify({ format: PLAN_FORMAT, ...plan }, null, 2);
  updateRecoveryFile(dataDir, { plan: `${text}\n` });
}

export function removePlan(dataDir: string): void {
  updateRecoveryFile(dataDir, { plan: null });
}

/** Backs up this server's data to a new `set-aside.N` directory, which is created atomically. */
export function copyData(config: PeerConfig): string {
  const { dataDir } = config;
  const inFolder = (directory: string, folder: string): { file: string; name: string }[] =>
    listDataFiles(directory).map((file) => ({ file, name: `${folder}/${path.basename(file)}` }));
  const copies = [
    ...inFolder(journalDirectoryOf(config), JOURNAL_NAME),
    ...inFolder(snapshotDirectoryOf(config), SNAPSHOTS_NAME),
    ...[ENSEMBLE_FILE_NAME, VOTERS_FILE_NAME].map((name) => ({
      file: path.join(dataDir, name),
      name,
    })),
  ].filter(({ file }) => fs.existsSync(file));
  const staging = path.join(dataDir, STAGING_NAME);
  const removeStaging = (): void => fs.rmSync(staging, { recursive: true, force: true });
  removeStaging();
  const bytes = copies.reduce((sum, { file }) => sum + fs.statSync(file).size, 0);
  const neededBytes = bytes + HEADROOM_SEGMENTS * config.journal.segmentBytes;
  const snapshots = snapshotDirectoryOf(config);
  if (disk.statSync(snapshots)?.isDirectory && !isLinkOrMount(snapshots))
    releaseKeptIfEnough(disk, snapshots, neededBytes - disk.freeBytesSync(dataDir));
  if (disk.freeBytesSync(dataDir) < neededBytes) {
    const size = `${Math.ceil(neededBytes / 2 ** 20)} MiB`;
    const problem = `a copy of the data needs ${size} in ${dataDir}`;
    throw new StorageError('RecoverySpaceError', problem, 'Nothing was changed. Free up space');
  }
  const target = path.resolve(dataDir, findUnusedName([dataDir]));
  try {
    const folders = ['.', JOURNAL_NAME, SNAPSHOTS_NAME].map((name) => path.join(staging, name));
    for (const folder of folders) disk.makeDirectorySync(folder);
    for (const { file, name } of copies) {
      fs.copyFileSync(file, path.join(staging, name));
      const copy = disk.openSync(path.join(staging, name), 'update');
      copy.syncSync();
      copy.closeSync();
    }
    attempt(() => linkKept(snapshots, path.join(staging, SNAPSHOTS_NAME)));
    for (const folder of folders) disk.syncDirectorySync(folder);
    fs.renameSync(staging, target);
    disk.syncDirectorySync(dataDir);
  } finally {
    removeStaging();
  }
  return target;
}

/** Applies the plan. Returns the directories to which the old data was moved, if any. */
export async function applyToData(config: PeerConfig, plan: RecoveryPlan): Promise<string[]> {
  const { dataDir, sid } = config;
  const { isSource, ensembleId: id, epoch, origin, members: text } = plan;
  const keepsData = isSource || readOrigin(disk, dataDir)?.id === id;
  const movedTo = keepsData ? [] : [...setAside(config).targets];
  const knownJournalId = readJournalId(disk, config);
  const closing = isSource && plan.keepsSessions !== true ? closeOpenSessions(config, epoch) : [];
  await new Promise<void>((resolve, reject) => {
    const { journal, members, promisedEpoch, confirmed } = recoverJournal(
      {
        ...config.journal,
        disk,
        directory: journalDirectoryOf(config),
        snapshotDirectory: snapshotDirectoryOf(config),
        sid,
        newSeed: () => randomInt(2 ** 32),
        onFailed: reject,
      },
      { begin: () => undefined, apply: () => undefined },
    );
    // Write the new ensemble id before the journal records, so that they never exist under the old
    // id, even after an interruption.
    const journalId =
      knownJournalId ?? writeJournalId(disk, config, randomBytes(16).toString('hex'));
    const ensemble = formatEnsembleFile(ensembleOf(plan), journalId, origin);
    writeStateFileSync(disk, dataDir, ENSEMBLE_FILE_NAME, ensemble);
    const committed = areMembersInJournal(config, plan) ? text : null;
    const records: JournalRecord[] = [
      { type: 'promise', epoch: Math.max(epoch, promisedEpoch) },
      { type: 'vote', hasVote: isSource || origin.founders.includes(sid, 1) },
    ];
    if (committed !== null || members !== null)
      records.push({ type: 'members', members: { committed, pending: null } });
    journal.append([...records, ...closing], confirmed, () => journal.close(resolve));
  });
  for (const name of [VOTERS_FILE_NAME, BOOTSTRAP_MARKER, SUPERSEDED_FILE_NAME])
    fs.rmSync(path.join(dataDir, name), { force: true });
  disk.syncDirectorySync(dataDir);
  return movedTo;
}

export function ensembleOf({ ensembleId: id, epoch, isRestore }: RecoveryPlan): EnsembleId {
  // The id stands in for the backup's fingerprint, which only the source knows.
  const restore = { backup: id, replacedIds: [] };
  return { id, isSettled: true, epoch, ...(isRestore && { restore }) };
}

/** Whether the plan's members are stored in the journal. If not, those in zoo.cfg are in force. */
export function areMembersInJournal(config: PeerConfig, { members }: RecoveryPlan): boolean {
  return config.reconfigEnabled && isReconfiguration(parseConfigVersion(members));
}

/** The recovered ensemble deletes its predecessor's kept snapshots. Hard links need no space. */
function linkKept(from: string, to: string): void {
  for (const { file, name } of readKept(disk, from)) {
    disk.makeDirectorySync(keptDirectoryOf(to));
    fs.linkSync(file, path.join(keptDirectoryOf(to), name));
  }
}

function decodePlan(text: string): RecoveryPlan | null {
  try {
    const { format, ...plan } = JSON.parse(text) as RecoveryPlan & { format: unknown };
    const { isSource, ensembleId, epoch, origin, members, removed } = plan;
    const isValid =
      format === PLAN_FORMAT &&
      typeof isSource === 'boolean' &&
      typeof removed === 'string' &&
      [ensembleId, ...origin.previousIds].every(isEnsembleIdText) &&
      [epoch, origin.zxid, ...origin.founders].every(Number.isSafeInteger) &&
      parseConfiguration(members) !== null;
    return isValid ? plan : null;
  } catch {
    return null;
  }
}
