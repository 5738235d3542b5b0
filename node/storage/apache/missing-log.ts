/**
 * Checks that an imported ZooKeeper log contains everything the server stored. Nothing marks a log
 * file as the last one, but the snapshots and the epoch files show how far the server got. A log
 * that ends earlier can still be complete: when a leader stops, for example, the other servers
 * start a new epoch without logging a write. Such a log is accepted if the file timestamps show
 * that no file is missing. Otherwise the operator must pass --log-is-complete.
 */
import fs from 'node:fs';
import path from 'node:path';
import { epochOf, formatZxid, type Zxid } from '../../core/zxid.ts';
import { ApacheDataMissingError } from './errors.ts';
import type { ApacheFiles } from './files.ts';

/** Allowed difference between related timestamps, to cover a slow disk or clock skew. */
const TOLERANCE_MS = 1000;

export interface ReplayProgress {
  /** The last logged zxid and the leader's timestamp for it; 0 if there is none. */
  readonly lastLoggedZxid: Zxid;
  readonly lastLoggedMs: number;
  /** The last zxid of the restored tree. */
  readonly lastZxid: Zxid;
  /**
   * True if the server cannot have a log elsewhere: the operator specified the directory, or the
   * log has digests. Digests imply ZooKeeper 3.6 or later, which refuses to start if it has a
   * separate dataLogDir and also finds logs in its dataDir.
   */
  readonly isLogDirCertain: boolean;
}

/** Throws ApacheDataMissingError if part of the log may be missing. */
export function expectCompleteLog(files: ApacheFiles, progress: ReplayProgress): void {
  const { lastLoggedZxid, lastZxid, isLogDirCertain } = progress;
  const [newestSnapshot] = files.snapshots;
  const snapshotZxid = newestSnapshot?.zxid ?? 0;
  const epoch = files.currentEpoch ?? 0;
  if (files.logs.length === 0) {
    // A standalone server creates its log on the first write.
    if (isLogDirCertain && snapshotZxid === 0 && epoch === 0) return;
    throw missingLogError(
      `${files.logDirectory} contains no log: all writes after ${formatZxid(snapshotZxid)} ` +
        'would be missing',
    );
  }
  if (newestSnapshot !== undefined && snapshotZxid > lastZxid) {
    throw missingLogError(
      `the log ends at ${formatZxid(lastLoggedZxid)}, but the damaged snapshot ` +
        `${newestSnapshot.path} reached ${formatZxid(snapshotZxid)}`,
    );
  }
  const hasLaterEpoch = epoch > epochOf(Math.max(snapshotZxid, lastLoggedZxid));
  if (snapshotZxid <= lastLoggedZxid && !hasLaterEpoch) return;
  if (isLogDirCertain && timestampsShowNoGap(files, progress)) return;
  const [file, position] = hasLaterEpoch
    ? [path.join(files.snapshotDirectory, 'currentEpoch'), `epoch ${epoch}`]
    : [newestSnapshot?.path, formatZxid(snapshotZxid)];
  throw missingLogError(
    `the log ends at ${formatZxid(lastLoggedZxid)}, but ${file} shows that the server ` +
      `reached ${position}: a log is missing, unless no client has written since. Picket can ` +
      'check this if you preserve the file timestamps when copying (cp -a, scp -rp)',
  );
}

function missingLogError(problem: string): ApacheDataMissingError {
  return new ApacheDataMissingError('log', problem, LOG_DIR_REMEDY);
}

const LOG_DIR_REMEDY =
  'If zoo.cfg sets dataLogDir, import that zoo.cfg or specify the log directory with ' +
  '--log-dir. If there are no other log files, add --log-is-complete';

/**
 * True if the timestamps show that these are the server's original files, not a partial copy, and
 * that no file in the log directory was created or deleted since the last snapshot or epoch change.
 */
function timestampsShowNoGap(files: ApacheFiles, { lastLoggedMs }: ReplayProgress): boolean {
  const { snapshots, logs, snapshotDirectory, logDirectory } = files;
  const [log, snapshot] = [logs.at(-1), snapshots[0]];
  if (log === undefined) return false;
  if (Math.abs(readMtimeMs(log.path) - lastLoggedMs) > TOLERANCE_MS) return false;
  const epochFiles = ['currentEpoch', 'acceptedEpoch'];
  const references = epochFiles.map((it) => path.join(snapshotDirectory, it));
  if (snapshot !== undefined) references.push(snapshot.path);
  return readMtimeMs(logDirectory) <= Math.max(...references.map(readMtimeMs)) + TOLERANCE_MS;
}

/** The file's mtime, or 0 if it is missing. */
function readMtimeMs(file: string): number {
  return fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
