/** Directed plans for repair and automatic voters. A seed varies their timing and their victims. */
import { Prng } from '../../../node/core/prng.ts';
import type { CoverageEvent } from '../checkers/coverage.ts';
import { type Fault, generateLeaderPlan, type Plan, type TimedFault } from '../plan.ts';
import { generateDamage, generateMixedPlan, generateStrike, ROLE_CHANGES } from './plans.ts';
import type { DamageFault, VotersSetup } from './setup.ts';
import { generateStandbyPlan, REPLACEMENT_MS, withStandbys } from './standby-plans.ts';

export interface Scenario {
  readonly plan: (prng: Prng, seed: number) => Partial<Plan> & Pick<Plan, 'faults'>;
  /** Events that show that the plan did what its name says, and events that must not occur. */
  readonly shows?: readonly CoverageEvent[];
  readonly forbids?: readonly CoverageEvent[];
}

const DELAY_MS = 2000;
/** Long enough for an election, the delay and a voter change. */
const STEP_MS = 6000;
const ANY_CHANGE = ['voter swapped', 'voters reduced', 'voters increased'] as const;
const REPAIR = { repair: { isEnabled: true, scrubIntervalMs: 0 } };
const SCRUB = { repair: { isEnabled: true, scrubIntervalMs: 1000 } };
/** Without a snapshot, a server cannot start once it has lost any transaction. */
const NO_SNAPSHOTS = { snapshotLogBytesMin: 16_777_216 };
const LOSS = { what: 'transaction', how: 'bit' } as const;
/** Writes a few snapshots and recycles segments within five seconds. */
const BUSY = { clients: 2, thinkMaxMs: 60, window: 2 };

export const SCENARIOS = {
  'seven boards are unplugged down to two': {
    plan: (prng) => unplugInTurn(prng, false),
    shows: ['voter swapped', 'voters reduced', 'commit with two of seven boards'],
  },
  'a blackout follows each unplugged board': {
    plan: (prng) => unplugInTurn(prng, true),
    shows: ['voters reduced', 'commit with two of seven boards'],
  },
  'the leader or the standby fails during a swap': {
    plan: (prng) =>
      withVoters(3, 2, [
        at(3000, 1500, { kind: 'duringSwap', strike: generateStrike(prng) }),
        off(1, 3000, 2 * STEP_MS),
      ]),
    shows: ['voter swapped'],
  },
  'the standby of an idle ensemble is wiped': {
    plan: () => ({
      ...withVoters(3, 1, [at(3000, 100, { kind: 'newCard', target: 4 }), off(1, 3200, STEP_MS)]),
      clients: 0,
    }),
    shows: ['voter swapped'],
  },
  'the standby lags': {
    plan: () =>
      withVoters(3, 1, [
        off(1, 3000, 2 * STEP_MS),
        off(4, 2000, 4000),
        at(6100, 2000, { kind: 'stall', target: 4 }),
      ]),
    shows: ['voter swapped'],
  },
  'the standby is firewalled': {
    plan: () =>
      withVoters(3, 1, [at(0, 15_000, { kind: 'firewall', target: 4 }), off(1, 3000, 10_000)]),
    forbids: ANY_CHANGE,
  },
  'the observers are ineligible or not upgraded': {
    plan: () => withVoters(3, 2, [off(1, 3000, STEP_MS)], { ineligibleSid: 4, outdatedSid: 5 }),
    forbids: ANY_CHANGE,
  },
  'the leader or a follower is not upgraded': {
    plan: (_, seed) => withVoters(3, 1, [off(1, 3000, STEP_MS)], { outdatedSid: 3 - (seed % 2) }),
    forbids: ANY_CHANGE,
  },
  'all former voters return first, with empty cards': {
    plan: () =>
      withVoters(3, 3, [
        ...[1, 2, 3].map((sid) => off(sid, sid * STEP_MS, (4 - sid) * STEP_MS)),
        at(4 * STEP_MS + 1, STEP_MS, { kind: 'wipeObservers' }),
      ]),
    shows: ['empty card with an outdated file'],
  },
  'a rack fails and returns': {
    plan: () =>
      withVoters(
        5,
        2,
        [1, 2, 3].map((sid) => off(sid, STEP_MS, STEP_MS)),
        { racks: [0, 0, 0, 1, 1, 2, 2] },
      ),
    shows: ['voter swapped'],
  },
  'a better rack appears while a voter reboots': {
    plan: () =>
      withVoters(5, 1, [off(6, 1, 3000), at(4800, 1700, { kind: 'kill', target: 4 })], {
        racks: [0, 0, 1, 1, 2, 3],
      }),
    shows: ['reconfiguration'],
  },
  'the voters start in one rack': {
    plan: () => ({ ...withVoters(3, 2, [], { racks: [0, 0, 0, 1, 2] }), durationMs: STEP_MS }),
    shows: ['voter swapped'],
  },
  'the standby has damaged data': {
    plan: (prng) => ({
      ...withVoters(3, 1, [damage(prng, 4, 1000, { cutsPower: false }), off(1, 3000, STEP_MS)]),
      repair: { isEnabled: false, scrubIntervalMs: 1000 },
      clients: 0,
    }),
    forbids: ANY_CHANGE,
  },
  'a voter hears the others, but is not heard': {
    plan: () =>
      withVoters(
        3,
        1,
        [2, 3, 4].map((other) => at(3000, STEP_MS, { kind: 'cutOneWay', target: 1, other })),
      ),
    shows: ['voter swapped'],
  },
  'a board flaps, each time for less than the delay': {
    plan: (_, seed) => {
      const target = 1 + ((seed + 1) % 3);
      const kinds = ['failStop', 'powerCut', 'kill', 'stop', 'failStop'] as const;
      return withVoters(
        3,
        1,
        kinds.map((kind, index) => at(3000 + 1800 * index, 1000, { kind, target })),
      );
    },
    forbids: ANY_CHANGE,
  },
  'the leader and a follower reboot within the delay': {
    plan: () =>
      withVoters(
        5,
        0,
        [4, 5].map((target) => at(3000, 1500, { kind: 'kill', target })),
      ),
    forbids: ANY_CHANGE,
  },
  'two voters stay hot': {
    plan: () =>
      withVoters(
        3,
        2,
        [1, 2].map((target) => at(3000 * target, 62_000, { kind: 'heat', target, celsius: 82 })),
      ),
    shows: ['voter swapped for health'],
  },
  'a voter is hot, and the standby is new': {
    plan: () =>
      withVoters(3, 1, [
        off(4, 1, 25_000),
        at(1, 50_000, { kind: 'heat', target: 1, celsius: 82 }),
      ]),
    shows: ['voter swapped for health'],
  },
  'all voters are hot': {
    plan: () =>
      withVoters(
        3,
        1,
        [1, 2, 3].map((target) => at(1, 40_000, { kind: 'heat', target, celsius: 82 })),
      ),
    shows: ['voter swapped for health'],
  },
  'all boards are hot': {
    plan: () => withVoters(3, 2, [at(3000, 45_000, { kind: 'heatAll', celsius: 82 })]),
    forbids: ANY_CHANGE,
  },
  'the voltage dips on all boards, and two voters die in turn': {
    plan: (_, seed) =>
      withStandbys(seed, 3, 5, [...sag([1, 2, 3, 4, 5], 15_000), ...dieInTurn([1, 2], 30_000)]),
    shows: ['halted standby promoted'],
  },
  'the standby stays too hot, and a voter dies': {
    plan: (_, seed) =>
      withStandbys(seed, 3, 4, [
        at(1000, 92_000, { kind: 'heat', target: 4, celsius: 88 }),
        ...dieInTurn([1], 70_000),
      ]),
    shows: ['halted standby promoted'],
  },
  'one of five voters dies after the standby has recovered': {
    plan: (_, seed) => withStandbys(seed, 5, 6, [...sag([6], 15_000), ...dieInTurn([1], 25_000)]),
    shows: ['halted standby promoted'],
  },
  'the voltage dips while the only standby is needed': {
    plan: (_, seed) =>
      withStandbys(seed, 3, 4, [...sag([4], 20_000), off(1, 6000, 25_000)], { delayMs: 12_000 }),
    shows: ['voter swapped'],
  },
  'one standby is volatile, and a blackout follows a swap': {
    plan: (_, seed) =>
      withStandbys(
        seed,
        3,
        5,
        [
          off(1, 6000, 30_000),
          off(2, 12_000, 24_000),
          ...[3, 4, 5].map((sid) => off(sid, 12_000, 500)),
        ],
        { volatileSids: [4] },
      ),
    shows: ['voter swapped'],
  },
  'the leader or a follower is volatile': {
    plan: (_, seed) => ({
      ...withStandbys(seed, 3, 4, [], { volatileSids: [2 + (seed % 2)] }),
      durationMs: 8000,
    }),
    shows: ['volatile voter swapped'],
  },
  'two of five voters are volatile, and two others die': {
    plan: (_, seed) =>
      withStandbys(
        seed,
        5,
        5,
        [1, 2].map((sid) => off(sid, 5000, STEP_MS)),
        { volatileSids: [3, 4] },
      ),
    forbids: ANY_CHANGE,
  },
  'all boards are volatile': {
    plan: (_, seed) =>
      withStandbys(seed, 3, 4, dieInTurn([1], 5000), { volatileSids: [1, 2, 3, 4] }),
    shows: ['voter swapped'],
  },
  'an administrator changes roles and stops a board during a swap': {
    plan: (prng) =>
      withVoters(5, 2, [
        at(3000, STEP_MS, { kind: 'kill', target: 1 }),
        at(3000 + DELAY_MS - 5 + prng.below(20), 1, {
          kind: 'reconfig',
          how: 'change role',
          choice: prng.next(),
        }),
        at(3000 + DELAY_MS + prng.below(20), STEP_MS, { kind: 'stop', target: 6 }),
      ]),
    shows: ['reconfiguration'],
  },
  'each board is damaged in turn': {
    plan: (prng) => ({
      ...REPAIR,
      faults: [1, 2, 3].map((sid) => damage(prng, sid, sid * STEP_MS, { lure: 'initialize' })),
    }),
    shows: ['data set aside'],
    forbids: ['backup restored'],
  },
  'the newest snapshot is damaged': {
    plan: (prng) => ({
      ...REPAIR,
      ...BUSY,
      faults: [damage(prng, 1, 5000, { what: 'newest snapshot' })],
    }),
    shows: ['damaged snapshot skipped'],
    forbids: ['data set aside'],
  },
  'both followers are damaged at once': {
    // While the second is off, its connection to the leader stays open.
    plan: (prng) => ({
      ...REPAIR,
      ...NO_SNAPSHOTS,
      faults: [damage(prng, 1, 3000, LOSS), { ...damage(prng, 2, 3000, LOSS), forMs: 3000 }],
    }),
    shows: ['backup restored'],
    forbids: ['data set aside'],
  },
  'the only two boards with a write are damaged': {
    plan: (prng) => ({
      ...REPAIR,
      ...NO_SNAPSHOTS,
      faults: [
        off(1, 2000, 3000),
        ...[2, 3].map((sid) => damage(prng, sid, 4000, { ...LOSS, lure: 'initialize' })),
      ],
    }),
    shows: ['backup restored'],
    forbids: ['data set aside'],
  },
  'the power fails during a repair': {
    plan: (prng, seed) => {
      const lure = seed % 2 === 0 ? 'initialize' : 'one-server file';
      const faults = [damage(prng, 1, 3000, { cutAtStep: (7 * seed) % 41, lure })];
      return { ...REPAIR, durationMs: 9000, faults };
    },
    shows: ['power cut during a repair', 'data set aside'],
    forbids: ['backup restored'],
  },
  'a card keeps failing': {
    plan: (prng) => ({
      ...REPAIR,
      faults: [1, 2, 3, 4, 5].map((turn) => damage(prng, 1, 4000 * turn)),
    }),
    shows: ['data set aside', 'backup restored'],
  },
  'a card keeps rotting': {
    plan: (prng) => ({
      ...SCRUB,
      faults: [1, 2, 3, 4, 5].map((turn) => damage(prng, 1, 2500 * turn, { cutsPower: false })),
    }),
    shows: ['data rewritten'],
  },
  'all boards rot before a blackout': {
    plan: (prng) => ({
      ...withVoters(3, 1, [
        off(1, 500, 4500),
        ...[1, 2, 3, 4].map((sid) => damage(prng, sid, 6000, { cutsPower: false })),
        at(10_000, 100, { kind: 'powerCutAll' }),
      ]),
      ...SCRUB,
      // Under load, the damaged segments would be purged anyway.
      clients: 0,
    }),
    shows: ['data rewritten'],
    forbids: ['data set aside', 'backup restored'],
  },
  'the power fails during a rewrite': {
    plan: (prng, seed) => ({
      ...SCRUB,
      ...BUSY,
      // The damaged snapshots must outlast a pass of the scrubber.
      snapshotLogBytesMin: 393_216,
      durationMs: 7000,
      faults: [
        at(4000, 100, {
          ...generateDamage(prng, 1 + (seed % 3)),
          what: 'all snapshots',
          cutsPower: false,
          cutAtStep: (7 * seed) % 23,
        }),
      ],
    }),
    shows: ['power cut during a rewrite'],
    forbids: ['backup restored'],
  },
  'single reads go wrong': {
    plan: () => ({
      ...withVoters(
        3,
        0,
        [1, 2, 3].map((target) => at(2000, 2000, { kind: 'misread', target })),
      ),
      ...SCRUB,
      clients: 0,
    }),
    shows: ['scrub'],
  },
  'intact cards are scrubbed under load': {
    plan: () => ({ ...SCRUB, ...BUSY, durationMs: 4000, faults: [] }),
    shows: ['scrub', 'segment recycled'],
    forbids: ['data rewritten'],
  },
} satisfies Record<string, Scenario>;

/**
 * A third of the plans are scenarios, which take turns, and a ninth are standby plans. The others
 * have random faults.
 */
export function generateSelfCarePlan(seed: number, durationMs: number): Plan {
  if (seed % 9 === 1) return generateStandbyPlan(seed);
  const scenarios = Object.values<Scenario>(SCENARIOS);
  // Each round starts one later, so that the seeds of the default soak also reach every scenario.
  const turn = seed / 3 + Math.floor(seed / 3 / scenarios.length);
  const scenario = seed % 3 === 0 ? scenarios[turn % scenarios.length] : undefined;
  return scenario ? generateScenarioPlan(scenario, seed) : generateMixedPlan(seed, durationMs);
}

export function generateScenarioPlan(scenario: Scenario, seed: number): Plan {
  const details = scenario.plan(new Prng(seed), seed);
  const endMs = Math.max(0, ...details.faults.map(({ atMs, forMs }) => atMs + forMs));
  return {
    ...generateLeaderPlan(seed, endMs + 1000),
    participants: 3,
    observers: 0,
    clients: 1,
    window: 1,
    // Long plans get a lighter load.
    thinkMaxMs: endMs > 30_000 ? 1500 : 400,
    tickTimeMs: 500,
    diskLatencyMaxMs: 5,
    segmentBytes: 65_536,
    snapshotLogBytesMin: 131_072,
    publishes: false,
    forbids: scenario.forbids ?? [],
    ...details,
  };
}

function at(atMs: number, forMs: number, fault: Fault): TimedFault {
  return { ...fault, atMs, forMs };
}

function off(target: number, atMs: number, forMs: number): TimedFault {
  return { kind: 'powerCut', target, atMs, forMs };
}

function sag(sids: readonly number[], forMs: number): TimedFault[] {
  return sids.map((target) => at(5000, forMs, { kind: 'sag', target }));
}

/** The boards stay off until the last one is overdue for its replacement. */
function dieInTurn(sids: readonly number[], firstMs: number): TimedFault[] {
  const stepMs = REPLACEMENT_MS + 2000;
  return sids.map((sid, index) =>
    off(sid, firstMs + index * stepMs, (sids.length - index) * stepMs),
  );
}

/** By default, the board reboots with a damaged journal. */
function damage(
  prng: Prng,
  sid: number,
  atMs: number,
  details: Partial<DamageFault> = {},
): TimedFault {
  return at(atMs, 20, {
    ...generateDamage(prng, sid),
    what: 'journal',
    cutsPower: true,
    ...details,
  });
}

function withVoters(
  max: 3 | 5,
  observers: number,
  faults: readonly TimedFault[],
  details: Partial<VotersSetup> = {},
) {
  const voters = { max, delayMs: DELAY_MS, racks: [], ...details };
  return { participants: max, observers, reconfig: ROLE_CHANGES, voters, faults };
}

/** Starts with a voter. The boards return in any order. */
function unplugInTurn(prng: Prng, hasBlackouts: boolean) {
  const left = [1, 2, 3, 4, 5, 6, 7];
  const stepMs = hasBlackouts ? 1.5 * STEP_MS : STEP_MS;
  const faults: TimedFault[] = [];
  for (let step = 1; step <= 5; step += 1) {
    const [sid = 0] = left.splice(prng.below(step === 1 ? 5 : left.length), 1);
    faults.push(off(sid, step * stepMs, (6 - step) * stepMs + prng.below(STEP_MS)));
    for (const other of hasBlackouts ? left : [])
      faults.push(off(other, step * stepMs + STEP_MS, 10 + prng.below(1000)));
  }
  return withVoters(5, 2, faults);
}
