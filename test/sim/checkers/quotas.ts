/**
 * Each board maintains its quota statistics locally. They must match a recount of the tree after
 * recovery, after a snapshot from the leader, periodically and at the end.
 */
import type { Znode } from '../../../node/core/tree/table/znode.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'quotas';
const ROOT = '/zookeeper/quota';
const CHECK_INTERVAL = 32;

export class QuotaCounts implements Checker {
  private readonly scene: Pick<CheckerContext, 'ensemble'>;

  constructor(scene: Pick<CheckerContext, 'ensemble'>) {
    this.scene = scene;
  }

  onStart(board: SimBoard): void {
    checkCounts(board);
  }

  onTreeReplaced(board: SimBoard): void {
    checkCounts(board);
  }

  afterApply(board: SimBoard, { header }: AppliedTxn): void {
    if (header.zxid % CHECK_INTERVAL === 0) checkCounts(board);
  }

  finish(): void {
    for (const board of this.scene.ensemble.boards) checkCounts(board);
  }
}

function checkCounts({ sid, peer }: SimBoard): void {
  const tree = peer?.replica.tree;
  for (const quota of tree?.get(ROOT)?.children() ?? []) {
    const quotaPath = quota.path.slice(ROOT.length);
    const stats = tree?.get(`${quota.path}/zookeeper_stats`);
    if (stats === undefined || tree?.get(`${quota.path}/zookeeper_limits`) === undefined) continue;
    const { count, bytes } = computeUsage(tree.get(quotaPath));
    const [actual, expected] = [textOf(stats), `count=${count},bytes=${bytes}`];
    if (actual === expected) continue;
    throw new Violation(
      RULE,
      `board ${sid} counts ${actual} at ${quotaPath}, but the tree has ${expected}`,
    );
  }
}

function computeUsage(node: Znode | undefined): { count: number; bytes: number } {
  const sum = { count: 0, bytes: 0 };
  if (node === undefined) return sum;
  sum.count = 1;
  sum.bytes = node.dataLength;
  for (const child of node.children()) {
    const childUsage = computeUsage(child);
    sum.count += childUsage.count;
    sum.bytes += childUsage.bytes;
  }
  return sum;
}

function textOf({ data }: Znode): string {
  return Buffer.from(data ?? []).toString();
}
