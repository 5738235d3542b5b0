/**
 * Clients survive a failover. The writes of one connection commit in xid order, across any number
 * of leaders. If only leaders fail and a successor is available, no client loses its connection to
 * a live server.
 */
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { attributeTransactions } from '../../../node/tools/lab/checkers/attribution.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { ConnectionLoss, Operation } from '../../../node/tools/lab/clients/history.ts';
import { addressOf } from '../ensemble.ts';
import type { Fault, Plan } from '../plan.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'outlive';
/** Clients may see their connections close this long before the process exits. */
const EXIT_GRACE_MS = 1000;

interface PendingLoss {
  readonly loss: ConnectionLoss;
  readonly board: SimBoard;
  readonly process: number;
}

export class FailoverClients implements Checker {
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly expectsNoLoss: boolean;
  /** Start time of each board's current process. */
  private readonly startedMs = new Map<number, number>();
  private checkedLossCount = 0;
  private pendingLosses: PendingLoss[] = [];

  constructor(scene: CheckerContext, agreement: Agreement, plan: Plan) {
    this.scene = scene;
    this.agreement = agreement;
    this.expectsNoLoss = plan.faults.length > 0 && plan.faults.every(isHarmless);
  }

  onStart({ sid }: SimBoard): void {
    this.startedMs.set(sid, this.scene.ensemble.time.nowMs);
  }

  afterEvent(): void {
    if (!this.expectsNoLoss) return;
    const { ensemble, history } = this.scene;
    for (const loss of history.losses.slice(this.checkedLossCount)) {
      const board = ensemble.boards.find(({ sid }) => addressOf(sid) === loss.server);
      if (board === undefined || board.peer === null) continue;
      // Connections to the previous process are expected to be reset.
      if (loss.sinceMs > (this.startedMs.get(board.sid) ?? 0)) {
        this.pendingLosses.push({ loss, board, process: board.host.processNumber });
      }
    }
    this.checkedLossCount = history.losses.length;
    if (this.pendingLosses.length === 0) return;
    this.pendingLosses = this.pendingLosses.filter((pendingLoss) => this.isUndecided(pendingLoss));
  }

  finish(): void {
    const { operations } = this.scene.history;
    const { zxids } = attributeTransactions(operations, this.agreement.committed);
    const last = new Map<string, { readonly xid: number; readonly zxid: Zxid }>();
    for (const operation of operations) checkOrder(operation, zxids.get(operation), last);
  }

  private isUndecided({ loss, board, process }: PendingLoss): boolean {
    if (board.peer === null || board.host.processNumber !== process) return false;
    if (this.scene.ensemble.time.nowMs < loss.atMs + EXIT_GRACE_MS) return true;
    const text = `${loss.client} lost its connection to live board ${board.sid}`;
    throw new Violation(RULE, `${text}, at ${loss.atMs.toFixed(1)}`);
  }
}

function isHarmless(fault: Fault): boolean {
  return fault.kind === 'fell' || (fault.kind === 'reconfig' && fault.strike === undefined);
}

function checkOrder(
  { session, connection, xid }: Operation,
  zxid: Zxid | undefined,
  last: Map<string, { readonly xid: number; readonly zxid: Zxid }>,
): void {
  if (zxid === undefined) return;
  const key = `${session.id} ${connection}`;
  const previous = last.get(key);
  last.set(key, { xid, zxid });
  if (previous === undefined || previous.zxid < zxid) return;
  const [first, second] = [formatZxid(previous.zxid), formatZxid(zxid)];
  throw new Violation(RULE, `${key}: xid ${previous.xid} is ${first}, xid ${xid} is ${second}`);
}
