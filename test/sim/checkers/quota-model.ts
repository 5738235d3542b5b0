/**
 * Hard limits on the number of znodes, as the model's tree has them. A leader judges by the tree
 * that it has applied, so a refusal, or none, is right if it was so for one of those since then.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { parentOf, type ZnodeModel } from '../../../node/lab/checkers/znode-model.ts';
import type { SimBoard } from '../world/sim-board.ts';

const ROOT = '/zookeeper/quota';

export class QuotaModel {
  private readonly model: ZnodeModel;
  /** What a board had applied, at the latest, when it prepared what it proposed last. */
  private readonly applied = new Map<SimBoard, Zxid>();
  /** The same for each transaction. */
  private readonly preparedAt = new Map<Zxid, Zxid>();
  /** By limited path: the last tree in which another znode was too many, and in which it was not. */
  private readonly lastFull = new Map<string, Zxid>();
  private readonly lastFree = new Map<string, Zxid>();

  constructor(model: ZnodeModel) {
    this.model = model;
  }

  /** A leader prepares requests as they come, and proposes at the end of the turn. */
  zabStepped(board: SimBoard, input: Input): void {
    if (input.type !== 'propose') return;
    const zxid = board.peer?.replica.tree.lastZxid ?? 0;
    const before = Math.min(zxid, this.applied.get(board) ?? zxid);
    for (const one of input.run ?? [input]) this.preparedAt.set(one.zxid, before);
    this.applied.set(board, zxid);
  }

  /** A transaction has been carried out. */
  stepped(zxid: Zxid): void {
    for (const name of this.model.children.get(ROOT) ?? []) {
      // Without a quota there was room.
      if (!this.lastFree.has(`/${name}`)) this.lastFree.set(`/${name}`, zxid - 1);
    }
    for (const path of this.lastFree.keys()) {
      (this.isFull(path) ? this.lastFull : this.lastFree).set(path, zxid);
    }
  }

  /** What is wrong with the answer to a create there, if anything. */
  problemOf(created: string, err: number, zxid: Zxid): string | null {
    const path = parentOf(created);
    const since = this.preparedAt.get(zxid) ?? 0;
    const isRecent = (last = Number.NEGATIVE_INFINITY): boolean => last >= since;
    if (err === ErrorCode.quotaExceeded) {
      return isRecent(this.lastFull.get(path)) ? null : 'was refused for a quota that has room';
    }
    if (err !== ErrorCode.ok || !this.model.nodes.has(`${ROOT}${path}`)) return null;
    return isRecent(this.lastFree.get(path)) ? null : 'went beyond a quota';
  }

  private isFull(path: string): boolean {
    const limits = this.model.nodes.get(`${ROOT}${path}/zookeeper_limits`)?.data ?? null;
    if (limits === null || !this.model.nodes.has(`${ROOT}${path}/zookeeper_stats`)) return false;
    const [, limit = '-1'] = /countHardLimit=(\d+)/.exec(Buffer.from(limits).toString()) ?? [];
    return Number(limit) !== -1 && this.countOf(path) + 1 > Number(limit);
  }

  private countOf(path: string): number {
    if (!this.model.nodes.has(path)) return 0;
    let count = 1;
    for (const name of this.model.children.get(path) ?? [])
      count += this.countOf(`${path}/${name}`);
    return count;
  }
}
