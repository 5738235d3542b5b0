/**
 * Applies the transactions of ZooKeeper's logs to an empty tree or to that of a snapshot, which may
 * already hold some of their changes. Each transaction has to follow the one before. Since
 * ZooKeeper 3.6 each carries the digest of the tree after it. Digests from the time in which the
 * snapshot was written need not match yet; the last one must.
 */
import { InvariantError } from '../core/invariant.ts';
import type { DataTree } from '../core/tree/data-tree.ts';
import { digestText } from '../core/tree/digest/running-digest.ts';
import { FuzzyReplay } from '../core/tree/fuzzy-replay.ts';
import { isNext } from '../core/zab/history.ts';
import { formatZxid, type Zxid } from '../core/zxid.ts';
import { JuteError } from '../jute/errors.ts';
import { type DecodedTxn, decodeTxn } from '../jute/txns.ts';
import { ApacheDataDamagedError } from './errors.ts';
import { ApacheLogReader } from './log-file.ts';
import type { SnapshotDigest, SnapshotFacts } from './snapshot-file.ts';
import { readTxnDigest, type TreeDigest } from './tree-digest.ts';

interface Difference {
  readonly zxid: Zxid;
  readonly expected: string;
  readonly found: string;
}

export class LogReplay {
  transactions = 0;
  /** The zxid of the last transaction in a log; 0 without one. */
  lastLogged: Zxid = 0;
  /** When the leader made that transaction. */
  lastLoggedMs = 0;
  digestsMatched = 0;
  /** Whether a transaction came with a digest. */
  hasLoggedDigests = false;
  /** The last zxid at which the tree was compared with a digest; 0 when it never was. */
  comparedUntil: Zxid = 0;
  readonly warnings: string[] = [];
  private readonly tree: DataTree;
  private readonly replay: Pick<FuzzyReplay, 'apply'>;
  private readonly digest: SnapshotDigest | null;
  private readonly writtenUntil: Zxid;
  /** Where the tree began to differ from the digests. */
  private difference: Difference | null = null;

  /** `snapshot` is null for an empty tree, to which every transaction has to fit exactly. */
  constructor(tree: DataTree, snapshot: SnapshotFacts | null) {
    this.tree = tree;
    this.replay = snapshot === null ? tree : new FuzzyReplay(tree);
    this.digest = snapshot?.digest ?? null;
    this.writtenUntil = snapshot?.writtenUntil ?? 0;
    if (this.digest?.zxid === tree.lastZxid) this.compare(this.digest);
  }

  /** Reads one log to its end. Throws ApacheDataDamagedError. */
  take(file: string, onProgress: (bytes: number) => void): void {
    let bytes = 0;
    const reader = new ApacheLogReader(file, (count) => {
      bytes += count;
      onProgress(bytes);
    });
    let isEmpty = true;
    try {
      for (let txn = reader.next(); txn !== null; txn = reader.next()) {
        this.takeTxn(file, txn);
        isEmpty = false;
      }
    } finally {
      reader.close();
    }
    if (reader.tornBytes === 0) {
      if (isEmpty) this.warnOfEmpty(file);
      return;
    }
    const end = `${file} ends in a record that a crash tore (byte ${reader.offset})`;
    this.warnings.push(`${end}: no client was told that it is stored`);
  }

  /** The logs have to reach at least to where the snapshot was complete. */
  expectExactTree(snapshot: string): void {
    const { lastZxid } = this.tree;
    if (this.writtenUntil <= lastZxid) return;
    throw new ApacheDataDamagedError(
      `${snapshot} was written until ${formatZxid(this.writtenUntil)}, and the logs end at ` +
        formatZxid(lastZxid),
      "Where zoo.cfg sets dataLogDir, import that zoo.cfg, or name the log's directory with " +
        '--log-dir; else take the directory of another server',
    );
  }

  /** How the tree differs from what the server had, or null. */
  digestProblem(): string | null {
    if (this.difference === null) return null;
    const { zxid, expected, found } = this.difference;
    return (
      `the tree differs from the digests that the server wrote, from zxid ${formatZxid(zxid)} ` +
      `on: there it has ${found}, and the server had ${expected}`
    );
  }

  /**
   * ZooKeeper 3.8.0 does not start on such a file, later versions remove it. The file does not show
   * whether it ever held a transaction: a gap can be seen only when more transactions follow, and
   * not between two epochs.
   */
  private warnOfEmpty(file: string): void {
    const last = formatZxid(this.tree.lastZxid);
    this.warnings.push(
      `${file} holds no transaction: its server was cut off as it began it, or a medium or a ` +
        `copy has lost what followed zxid ${last}. Take a server that has a higher one, if any has`,
    );
  }

  private takeTxn(file: string, bytes: Buffer): void {
    const { header, txn, rest } = decode(file, bytes);
    const { lastZxid } = this.tree;
    this.hasLoggedDigests ||= rest.length > 0;
    if (header.zxid > this.lastLogged) {
      this.lastLogged = header.zxid;
      this.lastLoggedMs = header.timeMs;
    }
    // A server may write transactions again that it already has.
    if (header.zxid <= lastZxid) return;
    if (!isNext(lastZxid, header.zxid)) {
      const [from, to] = [formatZxid(lastZxid), formatZxid(header.zxid)];
      throw new ApacheDataDamagedError(`transactions between ${from} and ${to} are missing`);
    }
    try {
      this.replay.apply(header, txn);
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      const what = `transaction ${formatZxid(header.zxid)} of ${file}`;
      throw new ApacheDataDamagedError(`${what} does not fit the tree: ${error.message}`);
    }
    this.transactions += 1;
    const digest = readTxnDigest(rest);
    if (digest !== null) this.compare(digest);
    if (this.digest?.zxid === header.zxid) this.compare(this.digest);
  }

  private compare(expected: TreeDigest): void {
    const { digest: found, lastZxid } = this.tree;
    this.comparedUntil = lastZxid;
    if (found.high === expected.high && found.low === expected.low) {
      this.digestsMatched += 1;
      this.difference = null;
      return;
    }
    this.difference ??= {
      zxid: lastZxid,
      expected: digestText(expected.high, expected.low),
      found: found.text,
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
