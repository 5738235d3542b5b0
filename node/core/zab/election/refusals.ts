/**
 * Tracks the LOOKING peers that decline to lead, because they just transferred leadership or their
 * journal is stalled. If a quorum declines, there may be no candidate, and the ensemble would have
 * no leader until they stop declining.
 */
import type { ElectionConfig } from './election.ts';
import { type Notification, PeerState } from './vote.ts';

/** A refusal only counts when it is repeated. By then, any candidate's vote has arrived. */
const TIMES_MIN = 2;

export class Refusals {
  private readonly config: ElectionConfig;
  private readonly times = new Map<number, number>();

  constructor(config: ElectionConfig) {
    this.config = config;
  }

  /** Records this notification. Returns whether this peer and those that decline are a quorum. */
  areQuorumWith(from: number, { state, leader }: Notification): boolean {
    const { sid, verifier } = this.config;
    const refuses = state === PeerState.looking && !verifier.isParticipant(leader);
    this.times.set(from, refuses ? (this.times.get(from) ?? 0) + 1 : 0);
    const refusing = new Set([sid]);
    for (const [other, times] of this.times) if (times >= TIMES_MIN) refusing.add(other);
    return verifier.containsQuorum(refusing);
  }
}
