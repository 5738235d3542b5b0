/**
 * Records what happens to the boards, as opposed to what the steps do: outages that no step caused,
 * and the loss of the majority, whatever caused it.
 */

import { pluralize } from '../../../core/quantities.ts';
import type { Boards } from '../boards/boards.ts';
import { OUTAGES } from '../boards/faults.ts';
import { votersOf } from '../guarantees/observations.ts';
import { BOARD_STATE_LABELS, capitalize, formatElapsed } from '../report/format.ts';
import { eventsOf } from '../report/spans.ts';
import { spanOf } from '../report/waits.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { type BoardStates, OUTAGE_MS_MIN, RETURN_LAG_MS } from './board-states.ts';
import { boardsText } from './fault-text.ts';
import type { InjectedFault } from './injected-fault.ts';
import type { Recorder } from './recorder.ts';
import type { RunClock } from './run-clock.ts';

const POLL_MS = 50;

/** A time in which the same boards were offline without a step. */
export interface OutagePeriod {
  readonly sids: readonly number[];
  readonly hasMajority: boolean;
  readonly fromMs: number;
  /** When the lab was sure of it. */
  readonly confirmedMs: number;
  /** Infinity while it lasts. */
  toMs: number;
}

export interface WatchedRun {
  readonly scenario: Scenario;
  readonly clock: RunClock;
  readonly recorder: Recorder;
  readonly boards: Boards;
  readonly states: BoardStates;
  /** The timeout for anything that must eventually happen, such as an election. */
  readonly waitTimeoutMs: number;
  readonly faults: InjectedFault[];
}

export class Outages {
  /** The boards that a step is taking down. By hand, that takes a while. */
  switching: readonly number[] = [];
  readonly periods: OutagePeriod[] = [];
  /** The lab has reported the loss of the majority, and not yet its return. */
  isMajorityLost = false;
  majorityBackMs = 0;
  private readonly run: WatchedRun;
  private readonly open = new Map<number, { readonly id: number; readonly fromMs: number }>();
  /** Boards that respond again, but do not serve yet. */
  private readonly returning = new Set<number>();
  private isWatching = false;

  constructor(run: WatchedRun) {
    this.run = run;
  }

  /** The boards that are offline without a step. */
  get offline(): number[] {
    return [...this.open.keys()].sort((a, b) => a - b);
  }

  get isMajorityOffline(): boolean {
    return this.open.size > 0 && !this.countVoters(this.offline).isMajority;
  }

  /** An outage is dated from its board's last response, so none can start before this time. */
  get settledMs(): number | undefined {
    if (!this.isWatching) return undefined;
    const { boards, states } = this.run;
    const online = boards.all.filter(({ sid }) => !this.open.has(sid));
    return Math.min(...online.flatMap(({ sid }) => states.lastContact(sid)?.requestedMs ?? []));
  }

  async watch(): Promise<void> {
    const { boards, clock, scenario } = this.run;
    // Otherwise, nobody but the lab may touch a local server, and an exit is a crash.
    const expectsPeople = boards.kind === 'real' || scenario.isOpenEnded;
    this.isWatching = expectsPeople;
    while (!clock.signal.aborted) {
      const sids = boards.all.map(({ sid }) => sid);
      sids.sort((a, b) => this.lastSeenMs(a) - this.lastSeenMs(b));
      if (expectsPeople) for (const sid of sids) this.updateBoard(sid);
      this.updateMajority(sids);
      await clock.sleep(POLL_MS);
    }
  }

  async awaitReturn(): Promise<void> {
    const { boards, clock, recorder, waitTimeoutMs } = this.run;
    if (this.open.size > 0 && boards.kind === 'real') {
      const text =
        `The lab waits up to ${formatElapsed(waitTimeoutMs)} (--patience) for you to restore ` +
        `${boardsText(this.offline)}.`;
      recorder.add({ type: 'note', text });
    }
    await clock.until(waitTimeoutMs, () => this.open.size === 0);
  }

  private updateBoard(sid: number): void {
    const { clock, recorder, states } = this.run;
    const [contact, outage] = [states.lastContact(sid), this.open.get(sid)];
    if (contact === undefined) return;
    if (outage !== undefined && contact.requestedMs > outage.fromMs) {
      if (states.isDeposed(sid)) return;
      const atMs = clock.nowMs();
      const after = `after ${formatElapsed(atMs - outage.fromMs)}`;
      const isServing = states.isServing(sid);
      const text = isServing
        ? `${this.rejoinText(sid)}, ${after}`
        : `Board ${sid} is back ${after}`;
      recorder.add({ type: 'repair', id: outage.id, text });
      this.open.delete(sid);
      if (!isServing) this.returning.add(sid);
      this.startPeriod(atMs);
    } else if (outage === undefined && states.isGone(sid)) {
      if (this.switching.includes(sid) || this.downByStepMs(sid) !== undefined) return;
      if (this.isDisproved(sid, contact.requestedMs)) return;
      // The last response is the start, so that the outage never comes after its effects.
      const [id, fromMs] = [recorder.nextFaultId(), contact.requestedMs];
      const subject = capitalize(boardsText([sid], contact.state === 'leading' ? sid : undefined));
      const sign = states.stateOf(sid) === 'stopped' ? 'its server exited' : 'it does not respond';
      const text = `${subject} vanished: ${sign}`;
      recorder.add(
        { type: 'fault', id, boards: [sid], label: 'offline', text, isObserved: true },
        fromMs,
      );
      this.open.set(sid, { id, fromMs });
      this.startPeriod(fromMs);
    }
  }

  /** Writes need a majority, so while they succeed, the polls of a board that it needs are slow. */
  private isDisproved(sid: number, seenMs: number): boolean {
    const { clock, recorder, states } = this.run;
    if (states.stateOf(sid) === 'stopped') return false;
    if (this.countVoters([...this.offline, sid]).isMajority) return false;
    const write = recorder.requests.findLast((it) => it.type === 'write' && it.outcome === 'ok');
    if (write === undefined) return false;
    const lostMs = Math.max(seenMs, ...this.offline.map((it) => this.lastSeenMs(it)));
    const isRecent = clock.nowMs() - spanOf(write).endMs < RETURN_LAG_MS;
    return isRecent && write.atMs > lostMs + OUTAGE_MS_MIN / 2;
  }

  private rejoinText(sid: number): string {
    return `Board ${sid} has rejoined, and ${BOARD_STATE_LABELS[this.run.states.stateOf(sid)]}`;
  }

  private startPeriod(atMs: number): void {
    const last = this.periods.at(-1);
    const fromMs = Math.max(atMs, last?.fromMs ?? 0);
    if (last !== undefined) last.toMs = Math.min(last.toMs, fromMs);
    if (this.open.size === 0) return;
    this.periods.push({
      sids: this.offline,
      hasMajority: !this.isMajorityOffline,
      fromMs,
      confirmedMs: this.run.clock.nowMs(),
      toMs: Number.POSITIVE_INFINITY,
    });
  }

  private updateMajority(sids: readonly number[]): void {
    const { boards, clock, recorder, states } = this.run;
    const sinceMs = (sid: number): number | undefined =>
      this.open.get(sid)?.fromMs ?? this.downByStepMs(sid);
    const down = sids.filter((sid) => sinceMs(sid) !== undefined);
    const { isMajority, text: count } = this.countVoters(down);
    const fromMs = Math.max(this.majorityBackMs, ...down.map((sid) => sinceMs(sid) ?? 0));
    // Between two steps, a repaired board may be back before a poll shows it.
    const isCertain = this.open.size > 0 || clock.nowMs() - fromMs >= OUTAGE_MS_MIN;
    if (isMajority && this.isMajorityLost) {
      const text = `The majority is back: ${count}`;
      this.majorityBackMs = recorder.add({ type: 'effect', effect: 'majority back', text }).atMs;
      this.isMajorityLost = false;
    } else if (!isMajority && !this.isMajorityLost && isCertain) {
      const lesson =
        this.open.size === sids.length && boards.kind === 'real'
          ? "Unless you unplugged them all, check this computer's own network"
          : 'Stopping writes is right, because a write is safe only once a majority has stored it';
      const text = `The majority is lost: ${count}. ${lesson}`;
      recorder.add({ type: 'effect', effect: 'majority lost', text }, fromMs);
      this.isMajorityLost = true;
    }
    for (const sid of [...this.returning].filter((it) => states.isServing(it))) {
      if (states.isDeposed(sid)) continue;
      recorder.add({ type: 'effect', effect: 'rejoined', text: this.rejoinText(sid) });
      this.returning.delete(sid);
    }
  }

  /** When a step took the board down, unless it has responded since the repair. */
  private downByStepMs(sid: number): number | undefined {
    return this.run.faults.find(
      ({ fault, sids, toMs }) =>
        OUTAGES.includes(fault.kind) && sids.includes(sid) && toMs > this.lastSeenMs(sid),
    )?.fromMs;
  }

  private lastSeenMs(sid: number): number {
    return this.run.states.lastContact(sid)?.requestedMs ?? 0;
  }

  private countVoters(down: readonly number[]): { isMajority: boolean; text: string } {
    const { boards, faults, recorder, scenario, states } = this.run;
    // Real boards may swap a voter and a standby: the roles show that, and the number stays.
    const isReal = boards.kind === 'real';
    const voters = isReal
      ? boards.all.flatMap(({ sid }) => (states.lastContact(sid)?.isObserver ? [] : sid))
      : (eventsOf(recorder.events, 'voters').at(-1)?.voters ??
        faults.at(-1)?.voters ??
        votersOf(scenario));
    const total = isReal ? boards.all.filter((it) => !it.isObserver).length : voters.length;
    const online = voters.filter((sid) => !down.includes(sid)).length;
    const verb = online === 1 ? 'is' : 'are';
    const text = `${online} of ${pluralize(total, 'voting board')} ${verb} online`;
    return { isMajority: 2 * online > total, text };
  }
}
