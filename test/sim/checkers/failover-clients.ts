/**
 * Clients survive a failover. The writes of one connection commit in xid order, across any number
 * of leaders. If only leaders fail and a successor is available, no client loses its connection to
 * a live server.
 */
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { attributionOf } from '../../../node/lab/checkers/attribution.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Loss, Operation } from '../../../node/lab/clients/history.ts';
import { addressOf } from '../ensemble.ts';
import type { Plan } from '../plan.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'outlive';
/** Clients may see their connections close this long before the process exits. */
const ENDING_MS = 1000;

interface Suspicion {
  readonly loss: Loss;
  readonly board: SimBoard;
  readonly process: number;
}

export class FailoverClients implements Checker {
  private readonly scene: Scene;
  private readonly agreement: Agreement;
  private readonly expectsNoLoss: boolean;
  /** Start time of each board's current process. */
  private readonly startedMs = new Map<number, number>();
  private seen = 0;
  private suspicions: Suspicion[] = [];

  constructor(scene: Scene, agreement: Agreement, plan: Plan) {
    this.scene = scene;
    this.agreement = agreement;
    this.expectsNoLoss = plan.faults.length > 0 && plan.faults.every(({ kind }) => kind === 'fell');
  }

  started({ sid }: SimBoard): void {
    this.startedMs.set(sid, this.scene.ensemble.time.nowMs);
  }

  stepped(): void {
    if (!this.expectsNoLoss) return;
    const { ensemble, history } = this.scene;
    for (const loss of history.losses.slice(this.seen)) {
      const board = ensemble.boards.find(({ sid }) => addressOf(sid) === loss.server);
      if (board === undefined || board.peer === null) continue;
      // Connections to the previous process are expected to be reset.
      if (loss.sinceMs > (this.startedMs.get(board.sid) ?? 0)) {
        this.suspicions.push({ loss, board, process: board.host.processNumber });
      }
    }
    this.seen = history.losses.length;
    if (this.suspicions.length === 0) return;
    this.suspicions = this.suspicions.filter((suspicion) => this.isOpen(suspicion));
  }

  finished(): void {
    const { operations } = this.scene.history;
    const { zxids } = attributionOf(operations, this.agreement.committed);
    const last = new Map<string, { readonly xid: number; readonly zxid: Zxid }>();
    for (const operation of operations) checkOrder(operation, zxids.get(operation), last);
  }

  private isOpen({ loss, board, process }: Suspicion): boolean {
    if (board.peer === null || board.host.processNumber !== process) return false;
    if (this.scene.ensemble.time.nowMs < loss.atMs + ENDING_MS) return true;
    const text = `${loss.client} lost its connection to live board ${board.sid}`;
    throw new Violation(RULE, `${text}, at ${loss.atMs.toFixed(1)}`);
  }
}

function checkOrder(
  { session, connection, xid }: Operation,
  zxid: Zxid | undefined,
  last: Map<string, { readonly xid: number; readonly zxid: Zxid }>,
): void {
  if (zxid === undefined) return;
  const key = `${session.id} ${connection}`;
  const before = last.get(key);
  last.set(key, { xid, zxid });
  if (before === undefined || before.zxid < zxid) return;
  const [first, second] = [formatZxid(before.zxid), formatZxid(zxid)];
  throw new Violation(RULE, `${key}: xid ${before.xid} is ${first}, xid ${xid} is ${second}`);
}
