/**
 * Models hard quotas on the number of znodes. A leader checks quotas against its applied tree,
 * which may lag, so a decision is correct if it was correct for any tree since the request was
 * prepared.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { parentOf, type ZnodeModel } from '../../../node/tools/lab/checkers/znode-model.ts';
import type { SimBoard } from '../world/sim-board.ts';

const ROOT = '/zookeeper/quota';

export class QuotaModel {
  private readonly model: ZnodeModel;
  /** For each board, a lower bound on its applied zxid when it prepares its next proposal. */
  private readonly applied = new Map<SimBoard, Zxid>();
  /** That lower bound for each transaction. */
  private readonly preparedAt = new Map<Zxid, Zxid>();
  /** By quota path: the last zxid at which the quota was full, and at which it was not. */
  private readonly lastFull = new Map<string, Zxid>();
  private readonly lastFree = new Map<string, Zxid>();

  constructor(model: ZnodeModel) {
    this.model = model;
  }

  /** A leader prepares requests on arrival, and proposes at the end of the event-loop iteration. */
  onZabStep(board: SimBoard, input: Input): void {
    if (input.type !== 'propose') return;
    const zxid = board.peer?.replica.tree.lastZxid ?? 0;
    const lowerBound = Math.min(zxid, this.applied.get(board) ?? zxid);
    for (const one of input.batch ?? [input]) this.preparedAt.set(one.zxid, lowerBound);
    this.applied.set(board, zxid);
  }

  /** Called after the model has applied a transaction. */
  afterTransaction(zxid: Zxid): void {
    for (const name of this.model.children.get(ROOT) ?? []) {
      // Before the quota existed, there was no limit.
      if (!this.lastFree.has(`/${name}`)) this.lastFree.set(`/${name}`, zxid - 1);
    }
    for (const path of this.lastFree.keys()) {
      (this.isFull(path) ? this.lastFull : this.lastFree).set(path, zxid);
    }
  }

  /** Describes what is wrong with the result of a create, or returns null. */
  findProblem(createdPath: string, err: number, zxid: Zxid): string | null {
    const path = parentOf(createdPath);
    const preparedZxid = this.preparedAt.get(zxid) ?? 0;
    const isRecent = (last = Number.NEGATIVE_INFINITY): boolean => last >= preparedZxid;
    if (err === ErrorCode.quotaExceeded) {
      return isRecent(this.lastFull.get(path)) ? null : 'was rejected by a quota that is not full';
    }
    if (err !== ErrorCode.ok || !this.model.nodes.has(`${ROOT}${path}`)) return null;
    return isRecent(this.lastFree.get(path)) ? null : 'exceeded a quota';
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
