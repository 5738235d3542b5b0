/**
 * Computes the state of an ensemble without one of its boards: the remaining voters, and the
 * failure that would then break the quorum.
 */
import { formatFailoverRisk } from '../../core/boards/failover-risks.ts';
import { classifyMember } from '../../core/boards/member-state.ts';
import { formatRestartRisk } from '../../core/boards/self-care-format.ts';
import { toleratedFailures } from '../../core/boards/spare.ts';
import { majorityVerifier } from '../../core/zab/quorum-verifier.ts';
import type { EnsembleStatus } from './ensemble-status.ts';

/** Servers whose joint failure would break the quorum, and their failure domain, if shared. */
export interface FatalFailure {
  readonly sids: readonly number[];
  readonly domain: string | null;
}

/** The field names are part of the output of `picket spare --json`. */
export interface RemainingQuorum {
  readonly isObserver: boolean;
  /** The remaining voters that serve. Those with a risk count only if the leader agrees. */
  readonly left: readonly number[];
  /** The other voters that do not serve. */
  readonly missing: readonly number[];
  /** Those of `missing` that are running; absent if none. */
  readonly running?: readonly number[];
  /** Why voters that serve are not in `left`; absent if all are. */
  readonly risks?: readonly string[];
  /** The size of a majority; null for a hierarchical quorum (groups and weights). */
  readonly needed: number | null;
  /** Whether the remaining voters are a majority; null for a hierarchical quorum. */
  readonly isMajority: boolean | null;
  /** How many more failures the remaining voters tolerate; null unless `isMajority` is true. */
  readonly mayFail: number | null;
  /** A failure that would then break the quorum; null if unknown. */
  readonly fatal: FatalFailure | null;
}

export function computeRemainingQuorum(
  sid: number,
  status: EnsembleStatus,
  isConfirmedSpare = false,
): RemainingQuorum {
  const voters = status.boards.filter(({ isObserver }) => !isObserver);
  const isObserver = voters.every((board) => board.sid !== sid);
  const others = voters.flatMap((it) => (it.sid === sid ? [] : { ...it, ...classifyMember(it) }));
  const sidsOf = (matches: (other: (typeof others)[number]) => boolean): number[] =>
    others.filter(matches).map((it) => it.sid);
  const dependable = sidsOf((it) => it.isDependable);
  const left = isConfirmedSpare ? sidsOf((it) => it.isServing) : dependable;
  const missing = sidsOf((it) => !it.isServing);
  const running = sidsOf(({ role }) => role === 'looking' || role === 'waiting');
  const risks = others
    .filter((it) => !left.includes(it.sid))
    .flatMap((it) => [
      ...(it.failoverRisk ? [formatFailoverRisk(it.sid, it.failoverRisk)] : []),
      ...(it.onRestart ? [formatRestartRisk(it.sid, it.onRestart)] : []),
    ]);
  const membership = {
    isObserver,
    left,
    missing,
    ...(running.length > 0 && { running }),
    ...(risks.length > 0 && { risks }),
  };
  const unknown = { ...membership, needed: null, isMajority: null, mayFail: null, fatal: null };
  if (status.hasGroups || voters.length === 0) return unknown;
  const verifier = majorityVerifier(voters.map((board) => board.sid));
  const needed = verifier.quorumSize;
  if (!verifier.containsQuorum(new Set(left))) return { ...unknown, needed, isMajority: false };
  const mayFail = Math.max(0, toleratedFailures(verifier, new Set(dependable)));
  const fatal = findFatalFailure(mayFail === 0 ? left : dependable, mayFail, status);
  return { ...unknown, needed, isMajority: true, mayFail, fatal };
}

/** If several servers must fail to break the quorum, prefers ones in the same failure domain. */
function findFatalFailure(
  left: readonly number[],
  tolerated: number,
  { domains }: EnsembleStatus,
): FatalFailure {
  for (const { domain, sids } of tolerated === 0 ? [] : domains.lethal) {
    const lost = left.filter((sid) => sids.includes(sid));
    if (lost.length > tolerated) return { sids: lost, domain };
  }
  return { sids: tolerated === 0 ? left : left.slice(0, tolerated + 1), domain: null };
}
