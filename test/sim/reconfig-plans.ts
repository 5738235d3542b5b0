/** Plans in which the ensemble is reconfigured at random: see reconfigurer.ts. */
import { Prng } from '../../node/core/prng.ts';
import {
  generateLeaderPlan,
  generateMembershipPlan,
  generatePlan,
  type Plan,
  type TimedFault,
} from './plan.ts';
import { CHANGES, type Strike } from './reconfig-faults.ts';
import { generateSyncPlan } from './sync-plans.ts';

export const STRIKES: readonly Strike['kind'][] = [
  'powerCut',
  'powerCut',
  'powerCutAll',
  'kill',
  'secede',
  'secede',
  'handOver',
];
/** Each board takes four steps: it changes its membership twice, and flushes both changes. */
const STEPS_PER_BOARD = 4;
const CALM_GAP_MS = 700;

/**
 * Most plans have the default faults. One in eight has no other fault, so no client may lose its
 * connection, and one in eight has deposed leaders that answer syncs. A third also wipe SD cards.
 * One in sixteen changes the members only by editing files, which must still work.
 */
export function generateReconfigPlan(seed: number, durationMs = 30_000): Plan {
  if (seed % 16 === 7) {
    const reconfig = { newcomers: 0, votersMin: 3, lacksTransfer: false };
    return { ...generateMembershipPlan(seed, 2 * durationMs), reconfig };
  }
  const prng = new Prng(seed ^ 0x7ec0);
  const isCalm = seed % 8 === 0;
  const wipes = !isCalm && prng.oneIn(3);
  const base = basePlan(seed, durationMs);
  // A wiped voter needs a quorum of the others to regain its vote.
  const votersMin = wipes ? 3 : prng.pick([1, 2, 3]);
  const participants = Math.max(votersMin, prng.pick([1, 2, 3, 3, 3, 4]));
  const boards = prng.pick([5, 6, 6]);
  const newcomers = boards - participants - prng.below(2);
  const faults = base.faults.map((fault) => retarget(fault, prng, boards));
  const changes = CHANGES.filter((how) =>
    how === 'weigh' ? !wipes && prng.oneIn(2) : !prng.oneIn(5),
  );
  const meanIntervalMs = prng.pick([200, 500, 1000]);
  // A client is disconnected if two leaders in a row leave its write unanswered.
  const gapMs = isCalm ? CALM_GAP_MS : 1;
  for (let atMs = 1000; atMs < durationMs; atMs += gapMs + prng.below(2 * meanIntervalMs)) {
    const how = prng.pick(changes.length > 0 ? changes : CHANGES.slice(0, 2));
    const change = {
      kind: 'reconfig',
      how,
      choice: prng.next(),
      isDoubled: prng.oneIn(8),
    } as const;
    const forMs = 10 + prng.below(prng.pick([300, 1000, 3000]));
    const strike: Strike = {
      // The early steps, before the commit, matter most.
      step: prng.below(prng.pick([2, boards, STEPS_PER_BOARD * boards])),
      kind: wipes && prng.oneIn(5) ? 'newCard' : prng.pick(STRIKES),
      onLeader: prng.oneIn(2),
    };
    faults.push({ ...change, ...(!isCalm && prng.oneIn(2) && { strike }), atMs, forMs });
    if (isCalm) continue;
    const sid = 1 + prng.below(boards);
    if (prng.oneIn(10)) faults.push({ kind: 'newFile', sid, atMs, forMs });
    else if (wipes && prng.oneIn(4))
      faults.push({ kind: 'newCard', target: sid, atMs: atMs + forMs, forMs });
    // A board that misses several changes, or a newcomer that is still being unpacked.
    else if (prng.oneIn(12))
      faults.push({ kind: 'powerCut', target: sid, atMs: atMs - 1000, forMs: 4 * forMs });
  }
  const reconfig = { newcomers, votersMin, lacksTransfer: prng.oneIn(4) };
  const load = isCalm
    ? {}
    : { clients: Math.min(base.clients, 3), thinkMaxMs: Math.max(base.thinkMaxMs, 200) };
  return {
    ...base,
    ...load,
    participants,
    observers: boards - participants,
    publishes: false,
    reconfig,
    faults,
  };
}

function basePlan(seed: number, durationMs: number): Plan {
  if (seed % 8 === 0) return { ...generateLeaderPlan(seed, durationMs), faults: [] };
  return seed % 8 === 4 ? generateSyncPlan(seed, durationMs) : generatePlan(seed, durationMs);
}

/** Spreads a fault over all boards. Any of them may be a voter, so none is wiped as an observer. */
export function retarget(fault: TimedFault, prng: Prng, boards: number): TimedFault {
  const sid = (): number => 1 + prng.below(boards);
  const { atMs, forMs } = fault;
  if (fault.kind === 'observerAway') return { kind: 'stop', target: sid(), atMs, forMs };
  return {
    ...fault,
    ...('target' in fault && fault.target !== 'leader' && { target: sid() }),
    ...('other' in fault && { other: sid() }),
  };
}
