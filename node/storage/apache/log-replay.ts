/**
 * Replays ZooKeeper logs onto an empty tree or a fuzzy snapshot. The zxids must be consecutive.
 * Since ZooKeeper 3.6, each transaction carries the digest of the resulting tree. The replayed tree
 * may differ from the digests that were logged while the snapshot was being written, but it must
 * match the last digest in the log.
 */

import { JuteError } from '../../common/jute/errors.ts';
import { type DecodedTxn, decodeTxn } from '../../common/jute/txns.ts';
import { InvariantError } from '../../core/invariant.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { formatDigest } from '../../core/tree/digest/running-digest.ts';
import { FuzzyReplay } from '../../core/tree/fuzzy-replay.ts';
import { isNext } from '../../core/zab/history.ts';
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import { ApacheDataDamagedError } from './errors.ts';
import { ApacheLogReader } from './log-file.ts';
import type { ApacheSnapshotInfo, SnapshotDigest } from './snapshot-file.ts';
import { readTxnDigest, type TreeDigest } from './tree-digest.ts';

interface DigestMismatch {
  readonly zxid: Zxid;
  readonly expected: string;
  readonly actual: string;
}

export class LogReplay {
  transactions = 0;
  /** The last zxid in the logs, or 0. */
  lastLoggedZxid: Zxid = 0;
  /** The leader's timestamp of that transaction. */
  lastLoggedMs = 0;
  digestsMatched = 0;
  /** Whether any transaction had a digest. */
  hasLoggedDigests = false;
  /** The last zxid at which the tree was compared with a digest, or 0. */
  lastComparedZxid: Zxid = 0;
  readonly warnings: string[] = [];
  private readonly tree: DataTree;
  private readonly replay: Pick<FuzzyReplay, 'apply'>;
  private readonly digest: SnapshotDigest | null;
  private readonly dumpEndZxid: Zxid;
  /** The first digest that differed since the last one that matched. */
  private mismatch: DigestMismatch | null = null;

  /** `snapshot` is null for an empty tree, to which every transaction must apply cleanly. */
  constructor(tree: DataTree, snapshot: ApacheSnapshotInfo | null) {
    this.tree = tree;
    this.replay = snapshot === null ? tree : new FuzzyReplay(tree);
    this.digest = snapshot?.digest ?? null;
    this.dumpEndZxid = snapshot?.dumpEndZxid ?? 0;
    if (this.digest?.zxid === tree.lastZxid) this.compare(this.digest);
  }

  /** Replays one log file. Throws ApacheDataDamagedError. */
  replayFile(file: string, onProgress: (bytes: number) => void): void {
    let bytes = 0;
    const reader = new ApacheLogReader(file, (count) => {
      bytes += count;
      onProgress(bytes);
    });
    let isEmpty = true;
    try {
      for (let txn = reader.next(); txn !== null; txn = reader.next()) {
        this.replayTxn(file, txn);
        isEmpty = false;
      }
    } finally {
      reader.close();
    }
    if (reader.tornBytes === 0) {
      if (isEmpty) this.warnAboutEmptyLog(file);
      return;
    }
    const problem = `${file} ends in a record torn by a crash (byte ${reader.offset})`;
    this.warnings.push(`${problem}: it was never acknowledged to a client`);
  }

  /** The logs must reach the zxid at which the snapshot was completed. */
  expectSnapshotCovered(snapshot: string): void {
    const { lastZxid } = this.tree;
    if (this.dumpEndZxid <= lastZxid) return;
    throw new ApacheDataDamagedError(
      `${snapshot} has changes up to ${formatZxid(this.dumpEndZxid)}, but the logs end at ` +
        formatZxid(lastZxid),
      'If zoo.cfg sets dataLogDir, import that zoo.cfg or specify the log directory with ' +
        '--log-dir. Otherwise use the data of another server',
    );
  }

  /** Describes the digest mismatch, or returns null. */
  digestProblem(): string | null {
    if (this.mismatch === null) return null;
    const { zxid, expected, actual } = this.mismatch;
    return (
      `the tree differs from the logged digests, starting at zxid ${formatZxid(zxid)}: its ` +
      `digest is ${actual}, but the server logged ${expected}`
    );
  }

  /**
   * Only warns, because we cannot tell whether the file ever had a transaction: a gap is visible
   * only if more transactions of the same epoch follow. ZooKeeper 3.8.0 fails to start with an
   * empty log; later versions remove it.
   */
  private warnAboutEmptyLog(file: string): void {
    const last = formatZxid(this.tree.lastZxid);
    this.warnings.push(
      `${file} contains no transactions: the server crashed while creating it, or a disk or a ` +
        `copy lost everything after zxid ${last}. If another server has a higher zxid, use that`,
    );
  }

  private replayTxn(file: string, bytes: Buffer): void {
    const { header, txn, rest } = decode(file, bytes);
    const { lastZxid } = this.tree;
    this.hasLoggedDigests ||= rest.length > 0;
    if (header.zxid > this.lastLoggedZxid) {
      this.lastLoggedZxid = header.zxid;
      this.lastLoggedMs = header.timeMs;
    }
    // Skip what the tree already has: a server may log the same transaction twice.
    if (header.zxid <= lastZxid) return;
    if (!isNext(lastZxid, header.zxid)) {
      const [from, to] = [formatZxid(lastZxid), formatZxid(header.zxid)];
      throw new ApacheDataDamagedError(`transactions between ${from} and ${to} are missing`);
    }
    try {
      this.replay.apply(header, txn);
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      const subject = `transaction ${formatZxid(header.zxid)} of ${file}`;
      throw new ApacheDataDamagedError(`${subject} does not apply to the tree: ${error.message}`);
    }
    this.transactions += 1;
    const digest = readTxnDigest(rest);
    if (digest !== null) this.compare(digest);
    if (this.digest?.zxid === header.zxid) this.compare(this.digest);
  }

  private compare(expected: TreeDigest): void {
    const { digest: actual, lastZxid } = this.tree;
    this.lastComparedZxid = lastZxid;
    if (actual.high === expected.high && actual.low === expected.low) {
      this.digestsMatched += 1;
      this.mismatch = null;
      return;
    }
    this.mismatch ??= {
      zxid: lastZxid,
      expected: formatDigest(expected.high, expected.low),
      actual: actual.text,
    };
  }
}

function decode(file: string, bytes: Buffer): DecodedTxn {
  try {
    return decodeTxn(bytes);
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    throw new ApacheDataDamagedError(`${file} has an invalid transaction: ${error.message}`);
  }
}
