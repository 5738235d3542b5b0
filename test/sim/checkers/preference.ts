/**
 * `picket.leader.prefer` moves the leader into its domain, and does not make it flap:
 * - Such a transfer leads from outside the domain to a voter in it that has the key, and whose
 *   process has not transferred leadership within `RECOVERY_MS`.
 * - It comes at least `SERVED_MS` after the leader took office.
 * - After the second failure of a leader that a process has witnessed, and after each further one,
 *   it waits at least twice as long before it returns the leadership.
 * - Once the faults are healed, the leader is in the domain within `DEADLINE_MS`, or
 *   `RECOVERY_MS` later if the voters there must wait or a transfer has failed. It then stays.
 *   Longer waits take too long to simulate.
 */
import {
  RECOVERY_MS,
  SERVED_MS,
  servedMsAfter,
} from '../../../node/core/boards/leader-preference.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { PreferenceSetup } from '../preference-plans.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'preference';
const DEADLINE_MS = 3 * SERVED_MS;

/** What one process has seen of the leaders. */
class Witness {
  leader = -1;
  hasSeenTransfer = false;
  /** When each server lost its leadership without a transfer, on the witness's clock. */
  readonly failuresMs = new Map<number, number[]>();
  /** How often each has lost it in any way. A transfer that goes wrong looks like a failure. */
  readonly losses = new Map<number, number>();

  recordLeader(leader: number, nowMs: number): void {
    const { leader: former, failuresMs, losses, hasSeenTransfer } = this;
    this.leader = leader;
    this.hasSeenTransfer = false;
    if (former === leader) return;
    losses.set(former, (losses.get(former) ?? 0) + 1);
    if (!hasSeenTransfer) failuresMs.set(former, [...(failuresMs.get(former) ?? []), nowMs]);
  }
}

export class Preference implements Checker {
  private readonly scene: CheckerContext;
  private readonly setup: PreferenceSetup;
  /** On each board's own clock, which may drift. */
  private readonly ledSinceMs = new Map<number, number>();
  private readonly transferredAtMs = new Map<number, number>();
  /** Boards that may be waiting: they handed over, were degraded, or stalled as the leader. */
  private readonly excusedSids = new Set<number>();
  /** Boards that have found damage. It outlasts the faults, and `RECOVERY_MS` begins at its end. */
  private readonly damagedSids = new Set<number>();
  /** Leaders whose last transfer into the domain has not succeeded. */
  private readonly failedSids = new Set<number>();
  /** Leaders that have begun a transfer. One that a fault began may outlast the faults. */
  private readonly leavingSids = new Set<number>();
  private readonly witnesses = new Map<number, Witness>();

  constructor(scene: CheckerContext, setup: PreferenceSetup) {
    this.scene = scene;
    this.setup = setup;
  }

  onStart({ sid }: SimBoard): void {
    this.witnesses.set(sid, new Witness());
    this.transferredAtMs.delete(sid);
    this.ledSinceMs.delete(sid);
    this.failedSids.delete(sid);
    this.leavingSids.delete(sid);
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const { sid, clock, peer } = board;
    if (input.type === 'transferLeadership' && this.ledSinceMs.has(sid)) this.leavingSids.add(sid);
    const witness = this.witnesses.get(sid) ?? new Witness();
    if (input.type === 'message' && input.message.type === 'succeed')
      witness.hasSeenTransfer = true;
    if (input.type === 'boardDegraded') this.excusedSids.add(sid);
    if (peer?.dataStatus.state === 'damaged') this.damagedSids.add(sid);
    if (input.type === 'transferLeadership' && input.cause === 'preference')
      this.checkTransfer(board, outputs);
    for (const output of outputs) {
      if (output.type === 'stopProposing') this.excusedSids.add(sid);
      if (output.type === 'send' && output.message.type === 'succeed') {
        this.transferredAtMs.set(sid, clock.monotonicMs());
        this.failedSids.delete(sid);
      }
      if (output.type !== 'role') continue;
      if (output.role !== 'looking') witness.recordLeader(output.leader, clock.monotonicMs());
      this.leavingSids.delete(sid);
      const hasLed = this.ledSinceMs.delete(sid);
      if (hasLed && peer?.peer.flushPendingSinceMs != null) this.excusedSids.add(sid);
      if (output.role === 'leading') this.ledSinceMs.set(sid, clock.monotonicMs());
    }
  }

  /** Call once the healed ensemble has converged. */
  async awaitLeader(run: (endMs: number, isDone: () => boolean) => Promise<void>): Promise<void> {
    const { ensemble, plan } = this.scene;
    // Late packets can keep breaking links, and a successor needs `SERVED_MS` on one link.
    ensemble.network.settings = { ...plan, lateOneIn: 0 };
    // A flush that began during a stall takes until the stall's planned end.
    const stalls = plan.faults.filter(({ kind }) => kind === 'stall');
    await run(Math.max(...stalls.map(({ atMs, forMs }) => atMs + forMs)), () => false);
    const { homeSids, outdatedSid } = this.setup;
    const voters = homeSids.filter((sid) => sid <= plan.participants && sid !== outdatedSid);
    const isDamaged = (sid: number): boolean => this.damagedSids.has(sid);
    const isSettled = (): boolean => {
      const sid = ensemble.leader?.sid;
      if (sid === undefined || this.leavingSids.has(sid)) return false;
      return voters.every(isDamaged) || homeSids.includes(sid) || sid === outdatedSid;
    };
    const startMs = ensemble.time.nowMs;
    await run(startMs + DEADLINE_MS, isSettled);
    const waitMs = Math.max(
      this.failedSids.size > 0 ? RECOVERY_MS : 0,
      Math.min(...voters.map((sid) => (isDamaged(sid) ? Infinity : this.longestWaitMs(sid)))),
    );
    if (!isSettled() && voters.length > 0) {
      if (waitMs > RECOVERY_MS) return;
      await run(startMs + waitMs + DEADLINE_MS, isSettled);
    }
    const waitedMs = Math.round(ensemble.time.nowMs - startMs);
    if (!isSettled())
      throw new Violation(RULE, `after ${waitedMs} ms, board ${ensemble.leader?.sid} leads`);
    const { leader } = ensemble;
    // Damage causes a transfer a little later, and so may its end.
    if (leader && [leader.sid, ...voters].some(isDamaged)) return;
    await run(ensemble.time.nowMs + 1.5 * SERVED_MS, () => ensemble.leader !== leader);
    if (ensemble.leader !== leader)
      throw new Violation(RULE, `board ${leader?.sid} stops leading without a fault`);
  }

  /** Beyond `DEADLINE_MS`, which covers the wait after a single failure. */
  private longestWaitMs(sid: number): number {
    const losses = Math.max(...[...this.witnesses.values()].map((it) => it.losses.get(sid) ?? 0));
    return Math.max(this.excusedSids.has(sid) ? RECOVERY_MS : 0, servedMsAfter(losses) - SERVED_MS);
  }

  private checkTransfer(leader: SimBoard, outputs: readonly Output[]): void {
    const { homeSids, outdatedSid } = this.setup;
    const fail = (text: string): never => {
      throw new Violation(RULE, `leader ${leader.sid} hands over ${text}`);
    };
    this.failedSids.add(leader.sid);
    if (homeSids.includes(leader.sid)) fail('although it is in the domain');
    const ledMs = leader.clock.monotonicMs() - (this.ledSinceMs.get(leader.sid) ?? 0);
    if (ledMs < SERVED_MS) fail(`after only ${ledMs} ms`);
    for (const output of outputs) {
      if (output.type !== 'send' || output.message.type !== 'successor') continue;
      const { sid, clock } = this.scene.ensemble.board(output.message.sid);
      if (!homeSids.includes(sid) || sid === outdatedSid) fail(`to board ${sid}, an outsider`);
      const agoMs = clock.monotonicMs() - (this.transferredAtMs.get(sid) ?? -Infinity);
      if (agoMs < RECOVERY_MS) fail(`to board ${sid}, which did so ${Math.round(agoMs)} ms ago`);
      const failuresMs = this.witnesses.get(leader.sid)?.failuresMs.get(sid) ?? [];
      const quietMs = Math.round(leader.clock.monotonicMs() - (failuresMs.at(-1) ?? -Infinity));
      if (failuresMs.length > 1 && quietMs < SERVED_MS * 2 ** (failuresMs.length - 1))
        fail(`to board ${sid}, ${quietMs} ms after its failure number ${failuresMs.length}`);
    }
  }
}
