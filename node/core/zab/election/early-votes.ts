/**
 * Buffers the votes of LOOKING peers while this peer still has a leader. This peer usually notices
 * the loss of the leader a moment later. Without the buffer, its election would have to wait until
 * those peers resend their votes.
 */
import type { ElectionConfig } from './election.ts';
import type { Notification } from './vote.ts';

interface EarlyVote {
  readonly notification: Notification;
  readonly heardAtMs: number;
}

export class EarlyVotes {
  private readonly config: ElectionConfig;
  private readonly bySid = new Map<number, EarlyVote>();

  constructor(config: ElectionConfig) {
    this.config = config;
  }

  heard(from: number, notification: Notification, nowMs: number): void {
    if (!this.config.verifier.isParticipant(from)) return;
    this.bySid.set(from, { notification, heardAtMs: nowMs });
  }

  /** Returns the recent votes. A peer that voted earlier has probably found a leader by now. */
  take(nowMs: number): ReadonlyMap<number, Notification> {
    const sinceMs = nowMs - this.config.finalizeWaitMs;
    const fresh = new Map<number, Notification>();
    for (const [sid, { notification, heardAtMs }] of this.bySid) {
      if (heardAtMs >= sinceMs) fresh.set(sid, notification);
    }
    this.bySid.clear();
    return fresh;
  }
}
