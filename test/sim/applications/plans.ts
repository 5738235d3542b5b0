/** Plans in which applications use the shipped library and stock clients, with default timeouts. */
import { Prng } from '../../../node/core/prng.ts';
import { generateLeaderPlan, generatePlan, type Plan, type TimedFault } from '../plan.ts';
import { STOCK_NAMES, type Victim } from './setup.ts';

const APPLICATIONS = 3;
/** Sessions take 10 s to expire, so these plans are longer than others. */
const DURATION_FACTOR = 3;
/** Lets the ensemble recover between episodes. */
const GAP_MS = 3000;

interface Scene {
  readonly prng: Prng;
  readonly boards: number;
  /** The common fields of a fault that hits one application at the start of the episode. */
  readonly hit: { readonly kind: 'application'; readonly victim: Victim; readonly atMs: 0 };
}

/** Faults that go together, timed from the first. None takes the quorum for more than a moment. */
const LIBRARY_EPISODES = {
  absence: ({ prng, hit }) => {
    const how = prng.pick(['freezes', 'is suspended', 'is cut off'] as const);
    const forMs = prng.oneIn(6) ? 40_000 : 1 + prng.below(16_000);
    return [{ ...hit, how, forMs }, ...(prng.oneIn(2) ? [election(prng, prng.below(forMs))] : [])];
  },
  lateRequests: ({ prng, hit }) => {
    const forMs = 2500 + prng.below(2000);
    return [{ ...hit, how: 'sends late', forMs }, election(prng, forMs - prng.below(400))];
  },
  deadServer: ({ prng, hit }) => {
    const how = prng.pick(['loses its server', 'has a frozen server'] as const);
    return [{ ...hit, how, forMs: 500 + prng.below(8000) }];
  },
  secondFailure: ({ prng, hit }) => {
    const second = prng.pick(['server', 'server', 'leader', 'all'] as const);
    return [{ ...hit, how: 'is hit again', second, afterMs: prng.below(10), forMs: 6000 }];
  },
  slowLink: ({ prng, hit }) => {
    const load = { isOnLeader: prng.oneIn(2), count: 100, window: 100, bytes: 20_000 };
    const forMs = 40_000;
    return [
      { ...hit, how: 'has a slow server', bytesPerMs: prng.pick([50, 50, 250]), forMs },
      { ...hit, how: 'has a greedy neighbor', ...load, forMs },
      ...(prng.oneIn(3) ? [{ ...hit, how: 'freezes', atMs: 1000, forMs } as const] : []),
    ];
  },
  crowd: ({ hit }) => {
    const load = { isOnLeader: false, count: 2000, window: 600, bytes: 100 };
    return [
      { ...hit, how: 'has a slow server', bytesPerMs: 100, forMs: 5000 },
      { ...hit, how: 'has a greedy neighbor', ...load, forMs: 5000 },
    ];
  },
  settings: ({ prng, boards, hit }) => {
    const how = 'meets other settings';
    const restarts = Array.from({ length: boards }, (_, index): TimedFault => {
      const timeoutMs = prng.pick([4000, 10_000, 40_000, 40_000]);
      return { ...hit, how, sid: index + 1, timeoutMs, atMs: index * GAP_MS, forMs: 100 };
    });
    const atMs = boards * GAP_MS;
    const cut = { ...hit, victim: 'holder', how: 'is cut off', atMs, forMs: 15_000 } as const;
    return [...restarts, cut, { kind: 'fell', how: 'powerCut', atMs, forMs: 2000 }];
  },
} satisfies Record<string, (scene: Scene) => TimedFault[]>;

/** These need `hasStockClients`. */
const STOCK_EPISODES = {
  stalls: ({ prng, boards, hit }) => {
    // Among three, a leader and one follower are still a quorum.
    const second = boards >= 5 ? 'follower of a stalling leader' : 'leader';
    const on = prng.pick(['leader', 'leader', second, second, second, 'follower'] as const);
    const stallMs = prng.pick([500, 500, 300 + prng.below(600)]);
    const stalls = { on, stallMs, everyMs: stallMs + 250, isUnplugged: !prng.oneIn(5) };
    const victim = prng.oneIn(4) ? 'rust' : 'stock holder';
    const forMs = prng.pick([10_000, 16_000]);
    return [{ ...hit, victim, how: 'meets stalls', ...stalls, isIdle: !prng.oneIn(3), forMs }];
  },
  stalledCards: ({ prng }) => [
    { kind: 'busyCards', spreadMs: 1, atMs: 0, forMs: 2000 + prng.below(4000) },
  ],
  strandedWrite: ({ prng, hit }) => {
    const victim = prng.oneIn(4) ? prng.pick(STOCK_NAMES) : 'kazoo';
    return [{ ...hit, victim, how: 'strands a write', lateMs: prng.below(1500), forMs: 3000 }];
  },
  lostHolder: ({ prng, hit }) => [
    { ...hit, victim: 'holder', how: 'is cut off', forMs: 6000 + prng.below(9000) },
  ],
} satisfies Record<string, (scene: Scene) => TimedFault[]>;

const EPISODES = { ...LIBRARY_EPISODES, ...STOCK_EPISODES };

export type Episode = keyof typeof EPISODES;

/** The short episodes are more likely. */
const MIX: readonly Episode[] = [
  ...Array<Episode>(3).fill('absence'),
  ...Array<Episode>(5).fill('lateRequests'),
  ...Array<Episode>(4).fill('deadServer'),
  ...Array<Episode>(4).fill('secondFailure'),
  ...Array<Episode>(6).fill('stalls'),
  ...Array<Episode>(2).fill('stalledCards'),
  ...Array<Episode>(3).fill('strandedWrite'),
  'lostHolder',
  'slowLink',
  'crowd',
  'settings',
];

/** In half of these plans the election follows health, and one in six has no other faults. */
export function generateApplicationSoakPlan(seed: number, baseMs = 30_000): Plan {
  const health = new Prng(seed ^ 0x4ea1).pick(['only', 'also', 'also', null, null, null] as const);
  return health ? generateHealthPlan(seed, baseMs, health) : generateApplicationPlan(seed, baseMs);
}

export function generateHealthPlan(seed: number, baseMs: number, health: 'also' | 'only'): Plan {
  const prng = new Prng(seed ^ 0x51c4);
  const isOnly = health === 'only';
  const plan = generateApplicationPlan(seed, baseMs, isOnly ? 'absence' : undefined);
  const faults = isOnly ? [] : [...plan.faults];
  for (let atMs = GAP_MS; atMs < plan.durationMs; atMs += prng.below(12_000)) {
    const how = prng.pick(['fails its check', 'hangs in its check', 'has a hot board'] as const);
    const forMs = 1 + prng.below(prng.pick([2000, 30_000, 30_000]));
    const all = Array.from({ length: APPLICATIONS }, (_, index) => index);
    const victims = prng.pick<Victim[]>([['leader'], ['leader'], [prng.pick(all)], all]);
    for (const victim of victims) faults.push({ kind: 'application', victim, how, atMs, forMs });
  }
  const applications = plan.applications && { ...plan.applications, health };
  return { ...plan, ...(applications && { applications }), faults };
}

/**
 * Unless `only` names an episode, a third of the plans also have all default faults. A plan with
 * only one of the library's episodes has no stock clients, which would take turns from its holders.
 */
export function generateApplicationPlan(seed: number, baseMs = 30_000, only?: Episode): Plan {
  const prng = new Prng(seed ^ 0xa991);
  const durationMs = baseMs * DURATION_FACTOR;
  const hasHealthyQuorum = only !== undefined || !prng.oneIn(3);
  const hasStockClients = only === undefined || only in STOCK_EPISODES;
  const base = (hasHealthyQuorum ? generateLeaderPlan : generatePlan)(seed, durationMs);
  const boards = base.participants + base.observers;
  // A lease allows for a server's clock that runs 1.5 times as fast.
  const isAllowed = (it: TimedFault) => it.kind !== 'clockDrift' || it.factor <= 1.5;
  const faults = hasHealthyQuorum ? [] : base.faults.filter(isAllowed);
  for (let startMs = GAP_MS + prng.below(1000); startMs < durationMs; ) {
    const victim = pickVictim(prng, hasStockClients);
    const hit = { kind: 'application', victim, atMs: 0 } as const;
    const episode: TimedFault[] = EPISODES[only ?? prng.pick(MIX)]({ prng, boards, hit });
    for (const fault of episode) faults.push({ ...fault, atMs: startMs + fault.atMs });
    startMs += Math.max(...episode.map(({ atMs, forMs }) => atMs + forMs)) + GAP_MS;
  }
  return {
    ...base,
    applications: { count: APPLICATIONS, hasHealthyQuorum, hasStockClients },
    clients: 0,
    tickTimeMs: 2000,
    lateMaxMs: Math.min(base.lateMaxMs, 200),
    vanishes: false,
    publishes: false,
    faults,
  };
}

function pickVictim(prng: Prng, hasStockClients: boolean): Victim {
  if (hasStockClients && prng.oneIn(4))
    return prng.oneIn(2) ? 'stock holder' : prng.pick(STOCK_NAMES);
  return prng.oneIn(2) ? 'holder' : prng.below(APPLICATIONS);
}

function election(prng: Prng, atMs: number): TimedFault {
  if (prng.oneIn(2)) return { kind: 'handOver', target: 'leader', atMs, forMs: 1 };
  return { kind: 'fell', how: prng.pick(['kill', 'powerCut', 'stop']), atMs, forMs: 1500 };
}
