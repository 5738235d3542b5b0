/**
 * Reads and writes Apache ZooKeeper data directories (`write-snapshot.ts` does the writing). This
 * module never modifies the server's files. It never returns a tree that may lack acknowledged
 * writes; it throws an error with a remedy instead.
 *
 * This file restores the tree as ZooKeeper would: from the newest valid snapshot plus all
 * transactions since it was started, or from the complete log if there is no snapshot. Like a
 * starting server, it replays the log to its end, because the files do not record which
 * transactions were committed.
 */

import { printable } from '../../core/printable.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { SessionMap } from '../../core/session-id.ts';
import { ACCESS_PATH, isAccessPath } from '../../core/tree/access-znodes.ts';
import { BOARDS_ID } from '../../core/tree/acl/acl.ts';
import { DataTree } from '../../core/tree/data-tree.ts';
import { TreeImage } from '../../core/tree/tree-image.ts';
import { isNext } from '../../core/zab/history.ts';
import { epochOf, formatZxid, type Zxid } from '../../core/zxid.ts';
import {
  ApacheDataDamagedError,
  ApacheDataInUseError,
  ApacheDataMissingError,
  ApacheSnapshotDamagedError,
  OTHER_SERVER_REMEDY,
} from './errors.ts';
import { type ApacheFile, type ApacheFiles, findApacheFiles } from './files.ts';
import { findWriterPid } from './live-server.ts';
import { LogReplay } from './log-replay.ts';
import { expectCompleteLog } from './missing-log.ts';
import { type ApacheSnapshotInfo, readApacheSnapshot } from './snapshot-file.ts';

export interface RestoreOptions {
  readonly dataDir: string;
  /** Defaults to dataDir. */
  readonly dataLogDir?: string | undefined;
  /** If true, assume that no log file is missing, even if there are none. */
  readonly isLogComplete?: boolean;
  /** If false, a digest mismatch is only a warning. */
  readonly mustMatchDigests: boolean;
  /** Called with the fraction of `file` that has been read, from 0 to 1. */
  readonly onProgress: (file: string, fraction: number) => void;
}

export interface RestoredTree {
  readonly tree: DataTree;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  /** The id in `myid`. */
  readonly sid: number | null;
  /** Null when there was no snapshot and the log was complete. */
  readonly snapshot: string | null;
  readonly transactions: number;
  /** Number of logged or snapshot digests that matched the tree. */
  readonly digestsMatched: number;
  /** The last zxid at which the tree was compared with a digest, or 0. */
  readonly lastComparedZxid: Zxid;
  /** Whether the tree differed from the digest at `lastComparedZxid`. */
  readonly hasDigestMismatch: boolean;
  readonly warnings: readonly string[];
}

/** Throws ApacheDataInUseError, NotApacheDataError (or a subclass) or ApacheDataDamagedError. */
export async function restoreApacheTree(options: RestoreOptions): Promise<RestoredTree> {
  const files = findApacheFiles(options.dataDir, options.dataLogDir);
  const writerPid = findWriterPid(files);
  if (writerPid !== null) throw new ApacheDataInUseError(options.dataDir, writerPid);
  const warnings: string[] = [];
  const base = await loadNewestSnapshot(files, options, warnings);
  const { tree, file, snapshotInfo } = base;
  const replay = new LogReplay(tree, snapshotInfo);
  for (const log of selectLogsAfter(files.logs, tree.lastZxid)) {
    replay.replayFile(log.path, (bytes) => options.onProgress(log.path, bytes / log.bytes));
  }
  if (file !== null) replay.expectSnapshotCovered(file.path);
  const mismatch = replay.digestProblem();
  if (mismatch !== null) {
    if (options.mustMatchDigests) {
      throw new ApacheDataDamagedError(
        mismatch,
        `${OTHER_SERVER_REMEDY}, or accept this tree with --ignore-digests`,
      );
    }
    warnings.push(mismatch);
  }
  if (options.isLogComplete !== true) expectCompleteData(files, base, replay, options);
  warnings.push(...replay.warnings, ...prepareToServe(tree));
  const currentEpoch = Math.max(files.currentEpoch ?? 0, epochOf(tree.lastZxid));
  return {
    tree,
    acceptedEpoch: Math.max(files.acceptedEpoch ?? 0, currentEpoch),
    currentEpoch,
    sid: files.sid,
    snapshot: file?.path ?? null,
    transactions: replay.transactions,
    digestsMatched: replay.digestsMatched,
    lastComparedZxid: replay.lastComparedZxid,
    hasDigestMismatch: mismatch !== null,
    warnings,
  };
}

/** Performs the cleanup that ZooKeeper does after loading a tree. Returns warnings. */
export function prepareToServe(
  tree: DataTree,
  configuredSchemes: readonly string[] = [],
): string[] {
  const warnings = [
    ...deleteOrphanedEphemerals(tree),
    ...collectAclWarnings(tree, configuredSchemes),
  ];
  tree.quotas.rebuild();
  return warnings;
}

interface BaseTree {
  readonly tree: DataTree;
  /** Both are null when a complete log is replayed onto an empty tree. */
  readonly file: ApacheFile | null;
  readonly snapshotInfo: ApacheSnapshotInfo | null;
}

async function loadNewestSnapshot(
  { snapshots, logs }: ApacheFiles,
  { onProgress }: RestoreOptions,
  warnings: string[],
): Promise<BaseTree> {
  const problems: string[] = [];
  for (const file of snapshots) {
    const image = new TreeImage();
    let bytes = 0;
    try {
      const snapshotInfo = await readApacheSnapshot(file.path, image, (count) => {
        bytes += count;
        onProgress(file.path, bytes / file.bytes);
      });
      const fallbackWarnings = problems.map((problem) => `${problem}; using the previous snapshot`);
      warnings.push(...fallbackWarnings);
      return { tree: image.finish(file.zxid), snapshotInfo, file };
    } catch (error) {
      if (!(error instanceof ApacheSnapshotDamagedError)) throw error;
      problems.push(error.problem);
    }
  }
  const [first] = logs;
  if (first !== undefined && isNext(0, first.zxid)) {
    warnings.push(...problems.map((problem) => `${problem}; using the complete log instead`));
    return { tree: new DataTree(), snapshotInfo: null, file: null };
  }
  if (problems.length === 0) throw missingSnapshotError(first?.zxid ?? 0);
  const reasons = problems.map((problem) => `\n  ${problem}`).join('');
  throw new ApacheDataDamagedError(`there is no valid snapshot${reasons}`);
}

function missingSnapshotError(first: Zxid): ApacheDataMissingError {
  return new ApacheDataMissingError(
    'snapshot',
    `there is no snapshot, and the log starts at ${formatZxid(first)}: earlier data is missing`,
    "Import the server's zoo.cfg, or import its dataDir and specify the log directory with " +
      '--log-dir',
  );
}

function expectCompleteData(
  files: ApacheFiles,
  { tree, snapshotInfo }: BaseTree,
  replay: LogReplay,
  { dataLogDir }: RestoreOptions,
): void {
  const { lastLoggedZxid, lastLoggedMs, hasLoggedDigests, digestsMatched } = replay;
  const first = files.logs[0]?.zxid ?? 0;
  // Epochs can pass without a write, so the first log may start in epoch 2 or later. Accept such a
  // log only if a matching digest proves that no earlier transaction is missing.
  if (snapshotInfo === null && epochOf(first) > 1 && digestsMatched === 0)
    throw missingSnapshotError(first);
  // The snapshot comes from `picket export` and ZooKeeper has not started an epoch since, so there
  // is no log yet.
  if (snapshotInfo?.exportEpoch != null && snapshotInfo.exportEpoch === files.currentEpoch) return;
  const isLogDirCertain = dataLogDir !== undefined || hasLoggedDigests;
  const { lastZxid } = tree;
  expectCompleteLog(files, { lastLoggedZxid, lastLoggedMs, lastZxid, isLogDirCertain });
}

/** The last log that starts no later than the first zxid after the snapshot, and all later logs. */
function selectLogsAfter(logs: readonly ApacheFile[], snapshot: Zxid): readonly ApacheFile[] {
  const first = logs.findLastIndex((log) => log.zxid <= snapshot + 1);
  return logs.slice(Math.max(0, first));
}

/** Deletes ephemerals without a session, as a starting server does. */
function deleteOrphanedEphemerals(tree: DataTree): string[] {
  const orphanCounts = new SessionMap<number>();
  for (const { isEphemeral, ephemeralOwner } of tree.all()) {
    if (!isEphemeral || tree.sessions.has(ephemeralOwner)) continue;
    orphanCounts.set(ephemeralOwner, (orphanCounts.get(ephemeralOwner) ?? 0) + 1);
  }
  const warnings: string[] = [];
  for (const [session, count] of orphanCounts.entries()) {
    const header = { session, cxid: 0, zxid: tree.lastZxid, timeMs: 0 };
    tree.applyOperation(header, { type: OpCode.closeSession, paths: null });
    warnings.push(`session ${session} was closed: deleted its ephemerals (${count})`);
  }
  return warnings;
}

/** Schemes with which Picket can always authenticate a client. */
const KNOWN_SCHEMES: ReadonlySet<string> = new Set(['world', 'digest', 'ip', BOARDS_ID.scheme]);
/** These schemes work only with a setting. */
const SCHEME_SETTINGS: ReadonlyMap<string, string> = new Map([
  ['sasl', 'picket.sasl.jaasFile (Kerberos is not supported)'],
  ['x509', 'secureClientPort'],
]);
/** Base64 lengths of MD5, SHA-224 and longer hashes. SHA-1 has 28. */
const NON_SHA1_LENGTHS: ReadonlySet<number> = new Set([24, 40, 44, 64, 88]);

/** Warns about imported ACLs that need the operator's attention. */
function collectAclWarnings(tree: DataTree, configuredSchemes: readonly string[]): string[] {
  const warnings: string[] = [];
  // An empty ACL allows everything. A znode whose ACL is missing from both the snapshot and the log
  // was loaded with UNKNOWN_ACL, which grants nothing.
  for (const { path: znode, acl } of tree.all()) {
    if (acl.length === 0) warnings.push(`${znode} has no ACL: anyone can use it`);
    else if (acl.every(({ perms }) => perms === 0) && !isAccessPath(znode)) {
      warnings.push(`${znode} has an ACL that grants nothing: only the super user can use it`);
    }
  }
  const unknownSchemes = new Set<string>();
  let hasOtherHash = false;
  for (const acl of tree.aclLists()) {
    for (const { scheme, id } of acl.map((entry) => entry.id)) {
      if (!KNOWN_SCHEMES.has(scheme)) unknownSchemes.add(scheme);
      const hash = scheme === 'digest' ? id.slice(id.indexOf(':') + 1) : '';
      hasOtherHash ||= NON_SHA1_LENGTHS.has(hash.length);
    }
  }
  if (tree.get(ACCESS_PATH) !== undefined) unknownSchemes.delete('sasl');
  for (const [scheme, setting] of SCHEME_SETTINGS) {
    if (unknownSchemes.delete(scheme) && !configuredSchemes.includes(scheme))
      warnings.push(`some ACLs use ${scheme}: set ${setting}`);
  }
  if (unknownSchemes.size > 0) {
    const names = [...unknownSchemes].sort().join(' and ');
    warnings.push(`some ACLs use ${names}: Picket cannot authenticate clients with these schemes`);
  }
  if (hasOtherHash && !configuredSchemes.includes('digest')) {
    const key = 'DigestAuthenticationProvider.digestAlg';
    warnings.push(`some digest ids do not use SHA-1: set ${key} to the value that ZooKeeper used`);
  }
  return warnings.map(printable);
}
