/**
 * When the leader sends its view of all boards to each learner. A view grows with the ensemble and
 * every learner gets one, so in a large ensemble the changes are batched, and the observers get
 * their periodic views less often.
 */
import type { LearnerHandler } from '../../../core/zab/leader/learner-handler.ts';

/** Interval for metrics such as the temperature. State changes are reported sooner. */
const REPORT_INTERVAL_MS = 5000;
/** For a server that can never vote, and may be behind a metered link. */
const SLOW_REPORT_INTERVAL_MS = 90_000;
/** Keeps timer jitter from delaying a report by a whole poll. */
const JITTER_MS = 100;
/** The least time between two views, for each step of `observerSlowdown` after the first. */
const OBSERVER_GAP_MS = 300;
const VOTER_GAP_MS = 100;

type Receiver = Pick<LearnerHandler, 'link' | 'isObserver' | 'neverVotes'>;

export function isReportDue(ageMs: number, neverVotes: boolean, slowdown = 1): boolean {
  const intervalMs = Math.max(
    slowdown * REPORT_INTERVAL_MS,
    neverVotes ? SLOW_REPORT_INTERVAL_MS : 0,
  );
  return ageMs >= intervalMs - JITTER_MS;
}

/** Lasts as long as a role. */
export class ViewSchedule {
  private readonly sinceMs: number;
  private readonly sent = new WeakMap<Receiver, { version: number; atMs: number }>();
  private version = 0;

  constructor(nowMs: number) {
    this.sinceMs = nowMs;
  }

  onChange(): void {
    this.version += 1;
  }

  /** Returns whether a view is due, and if so, counts it as sent. */
  take(to: Receiver, nowMs: number, slowdown: number, awaitsAnswer: boolean): boolean {
    // After an election, the first view waits until most observers have joined.
    const last = this.sent.get(to) ?? { version: -1, atMs: this.sinceMs };
    const ageMs = nowMs - last.atMs;
    const gapMs = (slowdown - 1) * (to.isObserver ? OBSERVER_GAP_MS : VOTER_GAP_MS);
    const isDue =
      last.version === this.version
        ? isReportDue(ageMs, to.neverVotes, to.isObserver ? slowdown : 1)
        : awaitsAnswer || ageMs >= gapMs;
    if (isDue) this.sent.set(to, { version: this.version, atMs: nowMs });
    return isDue;
  }
}
