/**
 * Rules for sync:
 * - A read after a sync is linearizable: the sync and the session's later requests are answered as
 *   of a zxid no older than any that a server had applied when the sync was sent.
 * - A session does not expire within two thirds of its timeout after it sent a confirmed probe
 *   or renewal.
 */
import { OpCode } from '../../../node/core/request/op-code.ts';
import { SYNC_CONFIRMED_PATH } from '../../../node/core/request/sync-probe.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SessionRecord } from '../../../node/tools/lab/clients/history.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Renewal } from '../world/sim-client.ts';
import type { Checker, CheckerContext } from './checker.ts';

/** A client gives up after two thirds of the timeout, so a server's clock may be this fast. */
const CLOCK_RATE_MAX = 1.5;

export class SyncedReads implements Checker {
  private readonly scene: CheckerContext;
  /** When each transaction was first applied, oldest first. */
  private readonly commits: { readonly zxid: Zxid; readonly atMs: number }[] = [];
  /** When each expiry was first applied, by session id. */
  private readonly expiries = new Map<string, number>();

  constructor(scene: CheckerContext) {
    this.scene = scene;
  }

  afterApply(_board: SimBoard, { header: { zxid, session, cxid }, txn }: AppliedTxn): void {
    if (zxid <= (this.commits.at(-1)?.zxid ?? 0)) return;
    const atMs = this.scene.ensemble.time.nowMs;
    this.commits.push({ zxid, atMs });
    const isExpiry = txn.type === OpCode.closeSession && cxid === 0;
    if (isExpiry && !this.expiries.has(`${session}`)) this.expiries.set(`${session}`, atMs);
  }

  finish(): void {
    const { history, plan } = this.scene;
    const hasFastClock = plan.faults.some((it) => 'factor' in it && it.factor > CLOCK_RATE_MAX);
    for (const { confirmedRenewals } of hasFastClock ? [] : this.scene.clients)
      for (const renewal of confirmedRenewals) this.checkLease(renewal);
    const floors = new Map<SessionRecord, Zxid>();
    let count = 0;
    // Operations are in send order.
    for (const operation of history.operations) {
      const { request, outcome, session, invokedMs, client, xid } = operation;
      while ((this.commits[count]?.atMs ?? Infinity) < invokedMs) count += 1;
      if (request.type === OpCode.sync && outcome.type === 'ok') {
        floors.set(session, this.commits[count - 1]?.zxid ?? 0);
        if (outcome.result.path === SYNC_CONFIRMED_PATH && !hasFastClock)
          this.checkLease(operation);
      }
      const floor = floors.get(session) ?? 0;
      if (!('zxid' in outcome) || outcome.zxid >= floor) continue;
      const text = `${client} ${xid} was answered as of ${formatZxid(outcome.zxid)}`;
      throw new Violation('read after sync', `${text}; ${formatZxid(floor)} preceded its sync`);
    }
  }

  private checkLease({ session, invokedMs, client, xid }: Renewal): void {
    const afterMs = (this.expiries.get(`${session.id}`) ?? Infinity) - invokedMs;
    if (afterMs >= session.timeoutMs / CLOCK_RATE_MAX) return;
    const text = `${session.id} expired ${afterMs.toFixed(1)} ms after ${client} sent probe ${xid}`;
    throw new Violation('sync probe', `${text}; its timeout is ${session.timeoutMs} ms`);
  }
}
