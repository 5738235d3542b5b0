/**
 * Reads and writes Apache ZooKeeper data directories (`write-snapshot.ts` does the writing). This
 * module never modifies the server's files. It never returns a tree that may lack acknowledged
 * writes; it throws an error with a remedy instead.
 *
 * This file restores the tree as ZooKeeper would: from the newest valid snapshot plus all
 * transactions since it was started, or from the complete log if there is no snapshot. Like a
 * starting server, it replays the entire log, because the files do not record which transactions
 * were committed.
 */
import { printable } from '../core/printable.ts';
import { OpCode } from '../core/request/op-code.ts';
import { SessionMap } from '../core/session-id.ts';
import { DataTree } from '../core/tree/data-tree.ts';
import { TreeImage } from '../core/tree/tree-image.ts';
import { isNext } from '../core/zab/history.ts';
import { epochOf, formatZxid, type Zxid } from '../core/zxid.ts';
import {
  ANOTHER_SERVER,
  ApacheDataDamagedError,
  ApacheDataMissingError,
  ApacheSnapshotDamagedError,
  ServerRunsError,
} from './errors.ts';
import { type ApacheFile, type ApacheFiles, findApacheFiles } from './files.ts';
import { writerOf } from './live-server.ts';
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
  readonly onProgress: (file: string, part: number) => void;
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
  /** Number of transactions whose digest matched the tree. */
  readonly digestsMatched: number;
  /** The last zxid at which the tree was compared with a digest, or 0. */
  readonly comparedUntil: Zxid;
  /** Whether the tree differed from the digest at `comparedUntil`. */
  readonly hasDifference: boolean;
  readonly warnings: readonly string[];
}

/** Throws ServerRunsError, NotApacheDataError, ApacheDataMissingError or ApacheDataDamagedError. */
export async function restoreApacheTree(options: RestoreOptions): Promise<RestoredTree> {
  const files = findApacheFiles(options.dataDir, options.dataLogDir);
  const writer = writerOf(files);
  if (writer !== null) throw new ServerRunsError(options.dataDir, writer);
  const warnings: string[] = [];
  const start = await loadNewest(files, options, warnings);
  const { tree, file, facts } = start;
  const replay = new LogReplay(tree, facts);
  for (const log of logsSince(files.logs, tree.lastZxid)) {
    replay.replayFile(log.path, (bytes) => options.onProgress(log.path, bytes / log.bytes));
  }
  if (file !== null) replay.expectExactTree(file.path);
  const difference = replay.digestProblem();
  if (difference !== null) {
    if (options.mustMatchDigests) {
      throw new ApacheDataDamagedError(
        difference,
        `${ANOTHER_SERVER}, or accept this tree with --ignore-digests`,
      );
    }
    warnings.push(difference);
  }
  if (options.isLogComplete !== true) expectNothingMissing(files, start, replay, options);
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
    comparedUntil: replay.comparedUntil,
    hasDifference: difference !== null,
    warnings,
  };
}

/** Performs the cleanup that ZooKeeper does after loading a tree. Returns warnings. */
export function prepareToServe(tree: DataTree): string[] {
  const warnings = [...deleteOrphanedEphemerals(tree), ...aclWarnings(tree)];
  tree.quotas.rebuild();
  return warnings;
}

interface Start {
  readonly tree: DataTree;
  /** Both are null when a complete log is replayed onto an empty tree. */
  readonly file: ApacheFile | null;
  readonly facts: ApacheSnapshotInfo | null;
}

async function loadNewest(
  { snapshots, logs }: ApacheFiles,
  { onProgress }: RestoreOptions,
  warnings: string[],
): Promise<Start> {
  const damages: string[] = [];
  for (const file of snapshots) {
    const image = new TreeImage();
    let bytes = 0;
    try {
      const facts = await readApacheSnapshot(file.path, image, (count) => {
        bytes += count;
        onProgress(file.path, bytes / file.bytes);
      });
      const before = damages.map((damage) => `${damage}; using the previous snapshot`);
      warnings.push(...before);
      return { tree: image.finish(file.zxid), facts, file };
    } catch (error) {
      if (!(error instanceof ApacheSnapshotDamagedError)) throw error;
      damages.push(error.problem);
    }
  }
  const [first] = logs;
  if (first !== undefined && isNext(0, first.zxid)) {
    warnings.push(...damages.map((damage) => `${damage}; using the complete log instead`));
    return { tree: new DataTree(), facts: null, file: null };
  }
  if (damages.length === 0) throw withoutSnapshot(first?.zxid ?? 0);
  const reasons = damages.map((damage) => `\n  ${damage}`).join('');
  throw new ApacheDataDamagedError(`there is no valid snapshot${reasons}`);
}

function withoutSnapshot(first: Zxid): ApacheDataMissingError {
  return new ApacheDataMissingError(
    'snapshot',
    `there is no snapshot, and the log starts at ${formatZxid(first)}: earlier data is missing`,
    "Import the server's zoo.cfg, or import its dataDir and specify the log directory with " +
      '--log-dir',
  );
}

function expectNothingMissing(
  files: ApacheFiles,
  { tree, facts }: Start,
  replay: LogReplay,
  { dataLogDir }: RestoreOptions,
): void {
  const { lastLogged, lastLoggedMs, hasLoggedDigests, digestsMatched } = replay;
  const first = files.logs[0]?.zxid ?? 0;
  // Epochs can pass without a write, so the first log may start in epoch 2 or later. Matching
  // digests prove that it is the first.
  if (facts === null && epochOf(first) > 1 && digestsMatched === 0) throw withoutSnapshot(first);
  // The snapshot comes from `picket export` and ZooKeeper has not started an epoch since, so there
  // is no log yet.
  if (facts?.exportEpoch != null && facts.exportEpoch === files.currentEpoch) return;
  const isLogDirCertain = dataLogDir !== undefined || hasLoggedDigests;
  const { lastZxid } = tree;
  expectCompleteLog(files, { lastLogged, lastLoggedMs, lastZxid, isLogDirCertain });
}

/** The last log that starts no later than the first zxid after the snapshot, and all later logs. */
function logsSince(logs: readonly ApacheFile[], snapshot: Zxid): readonly ApacheFile[] {
  const first = logs.findLastIndex((log) => log.zxid <= snapshot + 1);
  return logs.slice(Math.max(0, first));
}

/** Deletes ephemerals without a session, as a starting server does. */
function deleteOrphanedEphemerals(tree: DataTree): string[] {
  const dead = new SessionMap<number>();
  for (const { isEphemeral, ephemeralOwner } of tree.all()) {
    if (!isEphemeral || tree.sessions.has(ephemeralOwner)) continue;
    dead.set(ephemeralOwner, (dead.get(ephemeralOwner) ?? 0) + 1);
  }
  const warnings: string[] = [];
  for (const [session, count] of dead.entries()) {
    const header = { session, cxid: 0, zxid: tree.lastZxid, timeMs: 0 };
    tree.applyPart(header, { type: OpCode.closeSession, paths: null });
    warnings.push(`session ${session} was closed: deleted its ephemerals (${count})`);
  }
  return warnings;
}

/** Schemes with which Picket can authenticate a client. */
const KNOWN_SCHEMES: ReadonlySet<string> = new Set(['world', 'digest', 'ip']);
/** Base64 lengths of MD5, SHA-224 and longer hashes. SHA-1 has 28. */
const OTHER_LENGTHS: ReadonlySet<number> = new Set([24, 40, 44, 64, 88]);

/** Warns about imported ACLs that need the operator's attention. */
function aclWarnings(tree: DataTree): string[] {
  const warnings: string[] = [];
  // A fuzzy snapshot may lack an ACL that the log sets later. An empty ACL can then remain, which
  // denies all access.
  for (const { path: znode, acl } of tree.all()) {
    if (acl.length === 0) warnings.push(`${znode} has no ACL: only the super user can use it`);
  }
  const foreign = new Set<string>();
  let hasOtherHash = false;
  for (const acl of tree.aclLists()) {
    for (const { scheme, id } of acl.map((entry) => entry.id)) {
      if (!KNOWN_SCHEMES.has(scheme)) foreign.add(scheme);
      const hash = scheme === 'digest' ? id.slice(id.indexOf(':') + 1) : '';
      hasOtherHash ||= OTHER_LENGTHS.has(hash.length);
    }
  }
  if (foreign.size > 0) {
    const schemes = [...foreign].sort().join(' and ');
    warnings.push(
      `some ACLs use ${schemes}: Picket cannot authenticate clients with these schemes`,
    );
  }
  if (hasOtherHash) {
    const key = 'DigestAuthenticationProvider.digestAlg';
    warnings.push(`some digest ids do not use SHA-1: set ${key} to the value that ZooKeeper used`);
  }
  return warnings.map(printable);
}
