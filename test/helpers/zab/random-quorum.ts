/** Seeded random quorum configurations: majorities and hierarchies, with weights and observers. */
import type { Prng } from '../../../node/core/prng.ts';
import {
  createQuorumVerifier,
  type QuorumVerifier,
} from '../../../node/core/zab/quorum-verifier.ts';

/** Voter sids start at 1; 90 and 91 are observers. */
export function randomQuorum(random: Prng, votersMax: number): QuorumVerifier {
  const participants = Array.from({ length: 1 + random.below(votersMax) }, (_, i) => i + 1);
  const groups = new Map<number, number[]>();
  const weights = new Map<number, number>();
  if (random.oneIn(3)) {
    return createQuorumVerifier({ version: 0, participants, observers: [90, 91], groups, weights });
  }
  const groupCount = 1 + random.below(4);
  for (const sid of participants) {
    const group = 1 + random.below(groupCount);
    groups.set(group, [...(groups.get(group) ?? []), sid]);
    if (random.oneIn(2)) weights.set(sid, random.below(5));
  }
  // Some group must have weight.
  weights.set(1, 1 + random.below(3));
  return createQuorumVerifier({ version: 0, participants, observers: [90, 91], groups, weights });
}

/** Every subset of `sids`, the empty one included. */
export function allSubsets(sids: readonly number[]): number[][] {
  return sids.reduce<number[][]>((sets, sid) => sets.flatMap((set) => [set, [...set, sid]]), [[]]);
}
