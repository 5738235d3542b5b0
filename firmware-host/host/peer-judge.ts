/**
 * Decides whether the local server hangs and must be killed. The caller supplies all observations
 * with their timestamps.
 *
 * It must never condemn a working server. A server that is starting, recovering, electing a leader
 * or waiting for its board to recover is exempt, and a busy one gets a generous timeout.
 */

/** The required polling interval. */
export const LOOK_MS = 80;
/** A longer gap between polls means that the host agent itself was stalled. */
const HELD_UP_MS = 200;
/** Many times the estimated duration of a multi with 10,000 requests on a slow board. */
const SILENT_MS = 10_000;

/** The state of a process in `/proc/PID/stat`. */
const STOPPED = 'T';
/** Waiting for disk I/O, or stopped by a debugger. */
const EXCUSES: ReadonlySet<string> = new Set(['D', 't']);

export class PeerJudge {
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private wasStopped = false;
  /** When the oldest unanswered ping was sent. */
  private unansweredMs: number | null = null;
  /** The server last reported that it has a leader or is the leader. */
  private takesPart = false;

  /** Records that a ping was sent. */
  asked(nowMs: number): void {
    if (this.takesPart) this.unansweredMs ??= nowMs;
  }

  /** Records a message from the server, and whether the server has a leader. */
  heard(hasLeader: boolean): void {
    this.takesPart = hasLeader;
    this.unansweredMs = null;
  }

  /** Suspends the timeout until the next message. Call on shutdown or when the link closes. */
  excuse(): void {
    this.heard(false);
  }

  /** Call every LOOK_MS with the process state. Returns the reason to kill the server, or null. */
  look(nowMs: number, state: string): string | null {
    const wasHeldUp = nowMs - this.lookedAtMs > HELD_UP_MS;
    this.lookedAtMs = nowMs;
    // The same stall may have affected the server, and its responses may still be unread.
    const isStoppedAgain = this.wasStopped && !wasHeldUp;
    this.wasStopped = state === STOPPED;
    if (this.wasStopped && isStoppedAgain) return 'its process is stopped';
    if (this.unansweredMs === null) return null;
    if (wasHeldUp || EXCUSES.has(state)) this.unansweredMs = nowMs;
    const silentMs = nowMs - this.unansweredMs;
    return silentMs < SILENT_MS ? null : `it has not responded for ${SILENT_MS / 1000} s`;
  }
}
