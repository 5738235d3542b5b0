/**
 * Keeps observers cheap. A new leader announces itself to each observer on the election port, so an
 * observer need not detect the loss of its leader, or poll during the election. It is then
 * *relaxed*: it serves through a silence of up to syncLimit, and if it can never vote, it is pinged
 * only twice per tick. ZooKeeper servers announce nothing, so the leader relaxes its observers only
 * while none of those is a connected voter.
 *
 * Safety depends on none of this. Sessions are guarded by confirmations, not by these timeouts.
 */
import type { QuorumVerifier } from './quorum-verifier.ts';

/** Up to this many observers poll and report at the full rate. More of them share that rate. */
const FULL_RATE_OBSERVERS = 3;

/** The factor for the intervals of an observer's periodic traffic. */
export function observerSlowdown({ observers }: QuorumVerifier): number {
  return Math.max(1, Math.ceil(observers.size / FULL_RATE_OBSERVERS));
}
