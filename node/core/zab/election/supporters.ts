/**
 * Tracks the voters that elected this leader and may still connect. A voter that is LOOKING again
 * will not connect. If the new leader waited for it until initLimit, the ensemble would stall: the
 * others could neither join this leader nor elect another while it claims to lead.
 *
 * Nor will a voter that has joined another leader. It does not announce that, and its last vote is
 * repeated on each new connection, so the leader asks the supporters that have not connected.
 */

import type { LearnerHandler } from '../leader/learner-handler.ts';
import type { Elected, ElectionConfig } from './election.ts';
import type { Notification } from './vote.ts';

export class Supporters {
  private readonly config: ElectionConfig;
  private readonly electionEpoch: number;
  private readonly sids: Set<number>;
  /** When to ask the missing supporters next. */
  dueMs: number;

  constructor(config: ElectionConfig, elected: Elected, dueMs: number) {
    this.dueMs = dueMs;
    this.config = config;
    this.electionEpoch = elected.electionEpoch;
    this.sids = new Set(elected.supporters);
  }

  has(sid: number): boolean {
    return this.sids.has(sid);
  }

  /** The supporters to ask now. The next turn is at `nextDueMs`. */
  takeMissing(learners: Iterable<LearnerHandler>, nextDueMs: number): number[] {
    const { sid: self, tryResend } = this.config;
    this.dueMs = nextDueMs;
    const missing = new Set(this.sids);
    for (const { sid } of learners) missing.delete(sid);
    return [...missing].filter((sid) => sid !== self && tryResend?.(sid) !== false);
  }

  /**
   * Whether a quorum is still possible after the peer `from` sent `n`. A peer's votes arrive in
   * order, so a vote for another leader or round withdraws its support. The link that `from`
   * abandoned may still appear open, so `from` does not count as a connected learner either.
   */
  canReachQuorum(from: number, n: Notification, learners: Iterable<LearnerHandler>): boolean {
    const { sid, verifier } = this.config;
    if (n.leader === sid && n.electionEpoch === this.electionEpoch) return true;
    this.sids.delete(from);
    const expected = new Set(this.sids);
    for (const { sid: other, hasVote } of learners) if (hasVote) expected.add(other);
    expected.delete(from);
    return verifier.containsQuorum(expected);
  }
}
