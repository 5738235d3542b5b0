/**
 * Trees are equal at equal zxids. Each board's tree is sampled after recovery, after a snapshot
 * from the leader, periodically and at the end. The reference, including sessions, is a replay of
 * the committed transactions on an empty tree. Only committed states are kept as history.
 */
import { crc32 } from 'node:zlib';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import { counterOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { readKept } from '../../../node/storage/log/snapshots/kept-space.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { decodeCached } from '../../../node/tools/lab/checkers/attribution.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Agreement } from './agreement.ts';
import type { Checker } from './checker.ts';

const RULE = 'equal digests';
const SAMPLE_INTERVAL = 256;

interface Sample {
  readonly sid: number;
  readonly fingerprint: string;
}

export class Digests implements Checker {
  private readonly agreement: Agreement;
  private readonly samples = new Map<Zxid, Sample>();
  private readonly boards = new Map<number, SimBoard>();

  constructor(agreement: Agreement) {
    this.agreement = agreement;
  }

  onStart(board: SimBoard): void {
    this.boards.set(board.sid, board);
    this.takeSample(board);
  }

  onTreeReplaced(board: SimBoard): void {
    this.takeSample(board);
  }

  afterApply(board: SimBoard, { header }: AppliedTxn): void {
    if (header.zxid % SAMPLE_INTERVAL === 0) this.takeSample(board);
  }

  finish(): void {
    for (const board of this.boards.values()) this.takeSample(board);
    for (const board of this.boards.values()) this.checkKept(board);
    const tree = new DataTree();
    for (const entry of this.agreement.committed) {
      const { header, txn } = decodeCached(entry);
      tree.apply(header, txn);
      const sample = this.samples.get(header.zxid);
      if (sample !== undefined)
        expectEqual(header.zxid, sample, computeFingerprint(tree), 'a replay');
    }
  }

  private checkKept({ sid, drive }: SimBoard): void {
    for (const { zxid, name } of readKept(drive.disk, '/data/snapshots')) {
      if (counterOf(zxid) > 0 && this.agreement.indexOfZxid(zxid) < 0)
        throw new Violation(RULE, `board ${sid} has kept ${name}, which was never committed`);
    }
  }

  private takeSample(board: SimBoard): void {
    const tree = board.peer?.replica.tree;
    if (tree === undefined || tree.lastZxid === 0) return;
    // Skip deliberately corrupted trees, which divergence.ts checks.
    if (board.isTreeCorrupted) return;
    const fingerprint = computeFingerprint(tree);
    const sample = this.samples.get(tree.lastZxid);
    if (sample === undefined) this.samples.set(tree.lastZxid, { sid: board.sid, fingerprint });
    else expectEqual(tree.lastZxid, sample, fingerprint, `board ${board.sid}`);
  }
}

function expectEqual(
  zxid: Zxid,
  { sid, fingerprint }: Sample,
  other: string,
  source: string,
): void {
  if (fingerprint === other) return;
  const text = `board ${sid} has ${fingerprint}, ${source} has ${other}`;
  throw new Violation(RULE, `at ${formatZxid(zxid)} ${text}`);
}

/** Covers the same fields as a digest, plus the sessions. Uses the native CRC for speed. */
function computeFingerprint(tree: DataTree): string {
  let sum = 0;
  for (const node of tree.all()) {
    // Skip the system znodes: each board writes /zookeeper/config locally.
    if (node.path.startsWith('/zookeeper/')) continue;
    const { path, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion } = node;
    const values = [czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion];
    const crc = crc32(`${path} ${values.join()} ${node.ephemeralOwner}`);
    // Skip empty data: zlib may treat an empty buffer as a request to reset the CRC.
    sum += node.data === null || node.data.length === 0 ? crc : crc32(node.data, crc);
  }
  const sessions = Array.from(tree.sessions.entries(), ([id, timeoutMs]) => `${id}:${timeoutMs}`);
  return `${sum.toString(16)} with sessions [${sessions.sort().join(' ')}]`;
}
