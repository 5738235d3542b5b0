/**
 * Limits how often a vote or leader probe is repeated to a LOOKING ZooKeeper server. Such a server
 * resends its own vote only after a period without notifications. Frequent repeats would suppress
 * that, and one vote that its peer missed would then block the election forever. The pauses
 * therefore double, like ZooKeeper's own, for as long as its vote stays the same.
 */
import { type Notification, PeerState } from './vote.ts';

/** Longer than ZooKeeper's default for `fastleader.maxNotificationInterval`. */
const PAUSE_MAX_MS = 65_000;

interface LookingServer {
  readonly vote: string;
  readonly sinceMs: number;
  nextResendMs: number;
}

export class ResendLimit {
  private readonly looking = new Map<number, LookingServer>();

  /** Call for voters only. A vote without an incarnation is taken to be ZooKeeper's. */
  recordVote(from: number, notification: Notification, nowMs: number): void {
    const { state, boot, leader, electionEpoch } = notification;
    const vote = `${leader} ${electionEpoch}`;
    // A ZooKeeper server does not announce that it has won.
    if (state === PeerState.following) this.looking.delete(leader);
    if (state !== PeerState.looking || boot !== undefined) this.looking.delete(from);
    else if (this.looking.get(from)?.vote !== vote)
      this.looking.set(from, { vote, sinceMs: nowMs, nextResendMs: nowMs });
  }

  disconnected(sid: number): void {
    this.looking.delete(sid);
  }

  /** The recorded votes are outdated once there has been a leader. */
  onLeaderFound(): void {
    this.looking.clear();
  }

  /** Returns whether a repeat may be sent now, and if so, starts the next pause. */
  tryResend(to: number, nowMs: number): boolean {
    const server = this.looking.get(to);
    if (server === undefined) return true;
    if (nowMs < server.nextResendMs) return false;
    server.nextResendMs = nowMs + Math.min(nowMs - server.sinceMs, PAUSE_MAX_MS);
    return true;
  }
}
