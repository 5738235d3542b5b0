/**
 * A TTL znode lives for at least its TTL after its last change. Expired TTL znodes, and emptied
 * containers, are deleted promptly.
 */
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ownerKind } from '../../../node/core/tree/owner.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'transients';
/** Minimum real time per second of clock time: with a normal crystal, and with injected drift. */
const NORMAL_RATE_MIN = 0.999;
const DRIFTING_RATE_MIN = 0.49;
const ROUNDING_MS = 1;

interface Lease {
  readonly ttlMs: number;
  readonly sinceMs: number;
}

export class Transients implements Checker {
  private readonly scene: Pick<CheckerContext, 'plan' | 'ensemble'>;
  private readonly proposedMs = new Map<Zxid, number>();
  private readonly leases = new Map<string, Lease>();
  private lastZxid: Zxid = 0;
  /** The fraction of a TTL that must pass in real time. */
  private readonly ttlFraction: number;

  constructor(scene: Pick<CheckerContext, 'plan' | 'ensemble'>) {
    this.scene = scene;
    const hasDrift = scene.plan.faults.some(({ kind }) => kind === 'clockDrift');
    this.ttlFraction = hasDrift ? DRIFTING_RATE_MIN : NORMAL_RATE_MIN;
  }

  onZabStep(_board: SimBoard, input: Input): void {
    if (input.type !== 'propose') return;
    const { nowMs } = this.scene.ensemble.time;
    for (const { zxid } of input.batch ?? [input]) this.proposedMs.set(zxid, nowMs);
  }

  afterApply(_board: SimBoard, { header: { zxid }, txn }: AppliedTxn): void {
    if (zxid <= this.lastZxid) return;
    this.lastZxid = zxid;
    const sinceMs = this.proposedMs.get(zxid) ?? 0;
    switch (txn.type) {
      case OpCode.createTtl:
        this.leases.set(txn.path, { ttlMs: txn.ttlMs, sinceMs });
        return;
      case OpCode.setData: {
        const lease = this.leases.get(txn.path);
        if (lease !== undefined) this.leases.set(txn.path, { ...lease, sinceMs });
        return;
      }
      case OpCode.delete:
        this.leases.delete(txn.path);
        return;
      case OpCode.deleteContainer: {
        const lease = this.leases.get(txn.path);
        this.leases.delete(txn.path);
        const livedMs = sinceMs - (lease?.sinceMs ?? 0);
        if (lease === undefined || livedMs >= lease.ttlMs * this.ttlFraction - ROUNDING_MS) return;
        const text = `after ${livedMs.toFixed(1)} of ${lease.ttlMs} ms`;
        throw new Violation(RULE, `${txn.path} is deleted at ${formatZxid(zxid)} ${text}`);
      }
    }
  }

  /** By now the ensemble has been idle for longer than any TTL, so nothing deletable may remain. */
  finish(): void {
    const { plan, ensemble } = this.scene;
    if (!plan.vanishes) return;
    // Scan the tree, because the leader's own index of these znodes may be incomplete.
    for (const node of ensemble.leader?.peer?.replica.tree.all() ?? []) {
      const { path, numChildren, cversion, ephemeralOwner } = node;
      const kind = ownerKind(ephemeralOwner);
      const isDeletable = kind === 'ttl' || (kind === 'container' && cversion > 0);
      if (!isDeletable || numChildren > 0) continue;
      throw new Violation(RULE, `${path} was not deleted in time`);
    }
  }
}
