/**
 * Computes how many failures an ensemble tolerates, and whether a given board is safe to take down.
 * All such decisions in Picket use these functions.
 */
import type { QuorumGroup, QuorumVerifier } from '../zab/quorum-verifier.ts';

/**
 * Returns the largest k such that losing any k voters in `online` still leaves a quorum, or -1 if
 * `online` is not a quorum. `online` must contain only connected, synchronized voters.
 */
export function toleratedFailures(verifier: QuorumVerifier, online: ReadonlySet<number>): number {
  if (!verifier.containsQuorum(online)) return -1;
  // Worst case: the voters with the most weight fail first, in the groups closest to losing their
  // majority. A single group of five loses its majority at the third failure, so it tolerates two.
  const losses = verifier.groups
    .map((group) => lossesUntilMinority(verifier, group, online))
    .filter((count) => count > 0)
    .sort((a, b) => a - b);
  const groupsToLose = losses.length - Math.floor(verifier.groups.length / 2);
  return losses.slice(0, groupsToLose).reduce((sum, count) => sum + count, 0) - 1;
}

/**
 * Whether the others tolerate one more failure without `sid`. Always true for a non-voter, unless
 * it is a standby.
 */
export function canHaltSafely(
  verifier: QuorumVerifier,
  online: ReadonlySet<number>,
  sid: number,
  isStandby = false,
): boolean {
  if (!verifier.isParticipant(sid) && !isStandby) return true;
  const others = new Set(online);
  others.delete(sid);
  return toleratedFailures(verifier, others) >= 1;
}

/** Whether the others form a quorum without `sid`, so that it is safe to take down. */
export function isQuorumWithout(
  verifier: QuorumVerifier,
  online: ReadonlySet<number>,
  sid: number,
): boolean {
  const others = new Set(online);
  others.delete(sid);
  return verifier.containsQuorum(others);
}

/** The fewest failures that cost a group the majority of its weight; 0 if already lost. */
function lossesUntilMinority(
  verifier: QuorumVerifier,
  { members, weight }: QuorumGroup,
  online: ReadonlySet<number>,
): number {
  const weights = members
    .filter((sid) => online.has(sid))
    .map((sid) => verifier.weightOf(sid))
    .sort((a, b) => b - a);
  let remainingWeight = weights.reduce((sum, each) => sum + each, 0);
  let count = 0;
  for (const each of weights) {
    if (remainingWeight * 2 <= weight) break;
    remainingWeight -= each;
    count++;
  }
  return count;
}
