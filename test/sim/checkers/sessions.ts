/**
 * Rules for sessions and ephemerals:
 * - Every ephemeral belongs to a live session, and closeSession deletes all of the session's.
 * - No client sees an expiry before the closeSession commits, or gets a response after it.
 * - An abandoned session expires within its timeout plus two ticks under one leader.
 * - A session whose client pings never expires in a fault-free period.
 */
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SessionRecord } from '../../../node/tools/lab/clients/history.ts';
import type { Plan } from '../plan.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'sessions';
/** Trees are scanned for orphaned ephemerals at this interval, in transactions. */
const SCAN_INTERVAL = 128;
/** The longest timeout that a client requests. */
export const TIMEOUT_TICKS_MAX = 20;

/** Covers the longest grace period of a session. */
const SLACK_TICKS = 2;

/** How long the idle phase must last for every abandoned session to expire. */
export function idlePhaseMs(plan: Plan): number {
  return (TIMEOUT_TICKS_MAX + SLACK_TICKS) * plan.tickTimeMs + commitMs(plan);
}

/** The maximum commit latency without faults. */
function commitMs({ lateMaxMs, lateOneIn, delayMaxMs, diskLatencyMaxMs }: Plan): number {
  return 4 * (lateOneIn > 0 ? lateMaxMs : delayMaxMs) + 20 * diskLatencyMaxMs;
}

export class Sessions implements Checker {
  private readonly scene: Pick<CheckerContext, 'plan' | 'ensemble' | 'history' | 'clients'>;
  /** The zxid that created each session, by session id. */
  private readonly created = new Map<string, Zxid>();
  private readonly closed = new Map<string, { readonly zxid: Zxid; readonly atMs: number }>();
  /** When the current leader took over, which resets all session timeouts. */
  private leadingSinceMs = 0;
  private idlePhase: { readonly atMs: number; readonly sessions: readonly SessionRecord[] } | null =
    null;

  constructor(scene: Pick<CheckerContext, 'plan' | 'ensemble' | 'history' | 'clients'>) {
    this.scene = scene;
  }

  onStart({ sid, peer }: SimBoard): void {
    if (peer !== null) expectOwners(sid, peer.replica.tree);
  }

  onTreeReplaced(board: SimBoard): void {
    this.onStart(board);
  }

  onZabStep(_board: SimBoard, _input: Input, outputs: readonly Output[]): void {
    if (!outputs.some((output) => output.type === 'role' && output.role === 'leading')) return;
    this.leadingSinceMs = this.scene.ensemble.time.nowMs;
  }

  afterApply({ sid, peer }: SimBoard, { header, txn }: AppliedTxn): void {
    const tree = peer?.replica.tree;
    if (tree === undefined) return;
    const { session, zxid } = header;
    if (txn.type === OpCode.createSession) this.create(`${session}`, zxid);
    if (txn.type === OpCode.closeSession) {
      const [leftover] = tree.ephemeralsOf(session);
      if (leftover !== undefined || tree.sessions.has(session)) {
        const text = `${leftover ?? 'the session'} exists after its closeSession`;
        throw new Violation(RULE, `board ${sid} at ${formatZxid(zxid)}: ${text}`);
      }
      this.close(`${session}`, zxid);
    }
    if (zxid % SCAN_INTERVAL === 0) expectOwners(sid, tree);
  }

  onIdlePhase(): void {
    const records = this.scene.clients.map((client) => client.sessionRecord);
    // A client may not know yet that the last fault has cost it its session.
    const sessions = records
      .filter((it) => it !== null)
      .filter(({ id }) => !this.closed.has(`${id}`));
    this.idlePhase = { atMs: this.scene.ensemble.time.nowMs, sessions };
  }

  finish(): void {
    for (const { sid, peer } of this.scene.ensemble.boards) {
      if (peer !== null) expectOwners(sid, peer.replica.tree);
    }
    this.checkExpiries();
    this.checkResponses();
    if (this.scene.plan.vanishes) this.checkIdlePhase();
  }

  private create(session: string, zxid: Zxid): void {
    const earlier = this.created.get(session);
    if (earlier === undefined) this.created.set(session, zxid);
    else if (earlier !== zxid) throw new Violation(RULE, `${session} is created twice`);
  }

  private close(session: string, zxid: Zxid): void {
    if (this.closed.has(session)) return;
    this.closed.set(session, { zxid, atMs: this.scene.ensemble.time.nowMs });
  }

  /** Every expiry that a client saw had already been committed. */
  private checkExpiries(): void {
    for (const { id, client, end } of this.scene.history.sessions) {
      if (end?.how !== 'expired') continue;
      const closed = this.closed.get(`${id}`);
      if (closed !== undefined && closed.atMs <= end.atMs) continue;
      const commitText =
        closed === undefined ? 'never committed' : `committed only at ${closed.atMs.toFixed(1)}`;
      const text = `${client} saw ${id} expire at ${end.atMs.toFixed(1)}`;
      throw new Violation(RULE, `${text}; that was ${commitText}`);
    }
  }

  private checkResponses(): void {
    for (const { session, xid, outcome } of this.scene.history.operations) {
      const closed = this.closed.get(`${session.id}`);
      if (closed === undefined || !('zxid' in outcome) || outcome.zxid <= closed.zxid) continue;
      const at = `${formatZxid(outcome.zxid)} after its end at ${formatZxid(closed.zxid)}`;
      throw new Violation(RULE, `request ${xid} of ${session.id} was answered as of ${at}`);
    }
  }

  /** Checks the fault-free idle phase. */
  private checkIdlePhase(): void {
    const { plan, ensemble, clients } = this.scene;
    const liveSessions = new Set(
      clients.map((client) => (client.hasStopped ? '' : `${client.sessionId}`)),
    );
    const isSameLeader = this.leadingSinceMs <= (this.idlePhase?.atMs ?? 0);
    for (const { sid, peer } of isSameLeader ? ensemble.boards : []) {
      for (const [id] of peer?.replica.tree.sessions.entries() ?? []) {
        if (liveSessions.has(`${id}`)) continue;
        throw new Violation(RULE, `board ${sid} keeps ${id}, whose client is gone, for too long`);
      }
    }
    for (const { client, id, timeoutMs, end } of this.idlePhase?.sessions ?? []) {
      if (end?.how !== 'expired' || !isSafe(plan, timeoutMs)) continue;
      throw new Violation(RULE, `${id} of ${client} has expired although its client pinged`);
    }
  }
}

/** Whether a ping every third of the timeout reaches the leader in time, at the maximum delay. */
function isSafe(plan: Plan, timeoutMs: number): boolean {
  // The ping travels to the server, and from there to the leader with the next heartbeat.
  return (timeoutMs * 2) / 3 > 2 * plan.tickTimeMs + 2 * commitMs(plan);
}

/** Every ephemeral has a live session, and is included in the tree's count. */
function expectOwners(sid: number, tree: DataTree): void {
  let count = 0;
  for (const { path, isEphemeral, ephemeralOwner } of tree.all()) {
    if (!isEphemeral) continue;
    count += 1;
    if (tree.sessions.has(ephemeralOwner)) continue;
    throw new Violation(RULE, `board ${sid} has ${path} of unknown session ${ephemeralOwner}`);
  }
  if (count === tree.ephemeralsCount) return;
  throw new Violation(RULE, `board ${sid} counts ${tree.ephemeralsCount} ephemerals of ${count}`);
}
