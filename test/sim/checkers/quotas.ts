/**
 * Each board maintains its quota statistics locally. They must match a recount of the tree after
 * recovery, after a snapshot from the leader, periodically and at the end.
 */
import type { Znode } from '../../../node/core/tree/table/znode.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Applied } from '../../../node/replica/replica.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'quotas';
const ROOT = '/zookeeper/quota';
const EVERY = 32;

export class QuotaCounts implements Checker {
  private readonly scene: Pick<Scene, 'ensemble'>;

  constructor(scene: Pick<Scene, 'ensemble'>) {
    this.scene = scene;
  }

  started(board: SimBoard): void {
    checkCounts(board);
  }

  replaced(board: SimBoard): void {
    checkCounts(board);
  }

  applied(board: SimBoard, { header }: Applied): void {
    if (header.zxid % EVERY === 0) checkCounts(board);
  }

  finished(): void {
    for (const board of this.scene.ensemble.boards) checkCounts(board);
  }
}

function checkCounts({ sid, peer }: SimBoard): void {
  const tree = peer?.replica.tree;
  for (const quota of tree?.get(ROOT)?.children() ?? []) {
    const limited = quota.path.slice(ROOT.length);
    const stats = tree?.get(`${quota.path}/zookeeper_stats`);
    if (stats === undefined || tree?.get(`${quota.path}/zookeeper_limits`) === undefined) continue;
    const { count, bytes } = sumOf(tree.get(limited));
    const [is, due] = [textOf(stats), `count=${count},bytes=${bytes}`];
    if (is === due) continue;
    throw new Violation(RULE, `board ${sid} counts ${is} at ${limited}, but the tree has ${due}`);
  }
}

function sumOf(node: Znode | undefined): { count: number; bytes: number } {
  const sum = { count: 0, bytes: 0 };
  if (node === undefined) return sum;
  sum.count = 1;
  sum.bytes = node.dataLength;
  for (const child of node.children()) {
    const below = sumOf(child);
    sum.count += below.count;
    sum.bytes += below.bytes;
  }
  return sum;
}

function textOf({ data }: Znode): string {
  return Buffer.from(data ?? []).toString();
}
