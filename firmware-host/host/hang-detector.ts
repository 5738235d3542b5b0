/**
 * Decides from timestamped observations whether the local server hangs and must be killed. It must
 * never declare a working server hung. A server that is starting, recovering, electing a leader or
 * waiting for its board to recover is exempt, and a busy one gets a generous timeout.
 */

/** While the server responds. Failover does not wait for a poll: heartbeats are faster. */
const RELAXED_POLL_MS = 1000;
/** While a response is overdue, so that no wait for the disk and no stall goes unnoticed. */
export const HANG_POLL_MS = 80;
/** A poll that is later than this means that the host agent itself was stalled. */
const STALL_MS = 120;
/** Far longer than the estimated time for a multi of 10,000 requests on a slow board. */
export const HANG_TIMEOUT_MS = 10_000;

/** The state in `/proc/PID/stat` of a process that was stopped by a signal. */
const STOPPED = 'T';
/** Waiting for disk I/O, or stopped by a debugger. */
const EXEMPT_STATES: ReadonlySet<string> = new Set(['D', 't']);

export class HangDetector {
  /** Whether the last poll found a ping unanswered. */
  isOverdue = false;
  private polledAtMs = Number.NEGATIVE_INFINITY;
  private wasStopped = false;
  /** When the oldest unanswered ping was sent. */
  private unansweredSinceMs: number | null = null;
  /** The server last reported that it has a leader or is the leader. */
  private hasJoined = false;

  get pollIntervalMs(): number {
    return this.isOverdue ? HANG_POLL_MS : RELAXED_POLL_MS;
  }

  recordPing(nowMs: number): void {
    if (this.hasJoined) this.unansweredSinceMs ??= nowMs;
  }

  recordMessage(hasLeader: boolean): void {
    this.hasJoined = hasLeader;
    this.unansweredSinceMs = null;
  }

  /** Suspends the timeout until the next message. Call on shutdown or when the link closes. */
  suspend(): void {
    this.recordMessage(false);
  }

  /** Call every `pollIntervalMs`. Returns the reason to kill the server, or null. */
  poll(nowMs: number, state: string): string | null {
    const wasStalled = nowMs - this.polledAtMs > this.pollIntervalMs + STALL_MS;
    this.isOverdue = this.unansweredSinceMs !== null;
    this.polledAtMs = nowMs;
    // After a stall, ignore the previous poll: the server and this agent may both have paused.
    const wasStoppedAtLastPoll = this.wasStopped && !wasStalled;
    this.wasStopped = state === STOPPED;
    if (this.wasStopped && wasStoppedAtLastPoll) return 'its process is stopped';
    if (this.unansweredSinceMs === null) return null;
    if (wasStalled || EXEMPT_STATES.has(state)) this.unansweredSinceMs = nowMs;
    const unresponsiveMs = nowMs - this.unansweredSinceMs;
    return unresponsiveMs < HANG_TIMEOUT_MS
      ? null
      : `it has not responded for ${HANG_TIMEOUT_MS / 1000} s`;
  }
}
