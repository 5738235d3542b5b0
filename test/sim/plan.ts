/**
 * One run, decided before it begins: the ensemble, the temper of its world and every fault with its
 * time. A plan comes from a seed, and shrinking makes a smaller plan of it; a plan and a commit are
 * enough to run it again.
 */
import { Prng } from '../../node/core/prng.ts';
import type { LinkFault } from './link-faults.ts';
import type { HostTrouble } from './world/board-host.ts';
import type { Lie } from './world/false-words.ts';
import type { CableTrouble } from './world/serial-cable.ts';
import type { SupervisorTrouble } from './world/sim-supervisor.ts';

/** A sid, or whoever leads when the time comes. */
export type Target = number | 'leader';

export type Fault =
  | LinkFault
  /** SIGKILL, and a new process after `forMs`. */
  | { readonly kind: 'kill'; readonly target: Target }
  /** The leader, killed, deprived of power or asked to stop while all others are well. */
  | { readonly kind: 'fell'; readonly how: 'kill' | 'powerCut' | 'stop' }
  /** No power for `forMs`. */
  | { readonly kind: 'powerCut'; readonly target: Target }
  | { readonly kind: 'powerCutAll' }
  /** SIGSTOP for `forMs`. */
  | { readonly kind: 'hang'; readonly target: Target }
  /** SIGTERM, and a new process after `forMs`. */
  | { readonly kind: 'stop'; readonly target: Target }
  /** Announced with a dying gasp; a new process after `forMs`. */
  | { readonly kind: 'failStop'; readonly target: Target }
  | { readonly kind: 'handOver'; readonly target: Target }
  /** The link between two boards, both ways. */
  | { readonly kind: 'cut'; readonly target: Target; readonly other: number }
  /** What `target` says does not reach `other`. */
  | { readonly kind: 'cutOneWay'; readonly target: Target; readonly other: number }
  /** All links of a board, its clients' too. */
  | { readonly kind: 'isolate'; readonly target: Target }
  /**
   * The links of a board to all others, but not to its clients: a leader goes on proposing what
   * nobody else will ever have.
   */
  | { readonly kind: 'secede'; readonly target: Target }
  /** The disk answers nothing for `forMs`. */
  | { readonly kind: 'stall'; readonly target: Target }
  /** The operation after the next `after` ones fails; a new process after `forMs`. */
  | {
      readonly kind: 'diskError';
      readonly target: Target;
      readonly after: number;
      readonly code: 'EIO' | 'ENOSPC' | 'EROFS';
    }
  /**
   * Memory that lies: a znode changes by itself (`memory`), or a transaction is applied as it is
   * nowhere else (`apply`). Clients would read it, so it is a znode that they do not look at.
   */
  | { readonly kind: 'corrupt'; readonly target: Target; readonly how: 'memory' | 'apply' }
  /** Nothing more fits on the disk for `forMs`; processes that halt for it are started again. */
  | { readonly kind: 'full'; readonly target: Target }
  /** The next flush fails once, and no later one tells of it. */
  | {
      readonly kind: 'flushError';
      readonly target: Target;
      readonly how: 'pages kept' | 'pages dropped';
    }
  /**
   * Something on the medium reads otherwise than it was written, for `forMs`: then it is read as it
   * should be, as if from a copy. The power is cut and comes back at once, or the board runs on.
   */
  | {
      readonly kind: 'bitRot';
      readonly target: Target;
      readonly how: 'bit' | 'zeroed sector';
      /** Of all places at which recovery must notice: the first 0, the last almost 1. */
      readonly place: number;
      readonly cutsPower: boolean;
    }
  | { readonly kind: 'clockJump'; readonly target: Target; readonly byMs: number }
  /** The clock runs `factor` times as fast as it should for `forMs`. */
  | { readonly kind: 'clockDrift'; readonly target: Target; readonly factor: number }
  /** All connections break and all links are down for a moment, `rounds` times within `forMs`. */
  | { readonly kind: 'reconnectStorm'; readonly rounds: number }
  /** An observer (number `index` of them, round about) is away; it may have lost everything. */
  | { readonly kind: 'observerAway'; readonly index: number; readonly returnsEmpty: boolean }
  /** The board of a voter is without power for `forMs`, and has an empty card afterwards. */
  | { readonly kind: 'newCard'; readonly target: Target }
  /** For `forMs` the board runs with the card of another ensemble: see foreign-data.ts. */
  | { readonly kind: 'foreignCard'; readonly target: Target }
  /** A voter comes back with less than it had acknowledged, and its leader goes: see relapse.ts. */
  | { readonly kind: 'relapse'; readonly how: 'empty card' | 'earlier card' }
  /** The processor is so hot for `forMs`. */
  | { readonly kind: 'heat'; readonly target: Target; readonly celsius: number }
  /** All boards stand in one room. */
  | { readonly kind: 'heatAll'; readonly celsius: number }
  /** One UPS carries all boards, and reports this for `forMs`. */
  | { readonly kind: 'upsAll'; readonly status: string; readonly percent: number }
  /** Low voltage for `forMs`. */
  | { readonly kind: 'sag'; readonly target: Target }
  /** For `forMs`, announcements lie: see world/false-words.ts. Some are about `target`. */
  | { readonly kind: 'lastWords'; readonly target: Target; readonly how: Lie }
  /** For `forMs`, the peer's process runs and does nothing that others see. */
  | { readonly kind: 'busy'; readonly target: Target }
  /** The host of the board has a trouble; see world/board-host.ts. */
  | { readonly kind: 'host'; readonly target: Target; readonly how: HostTrouble }
  /** One of the two cables between the supervisor and a host has one. */
  | { readonly kind: 'cable'; readonly index: number; readonly how: CableTrouble }
  | { readonly kind: 'supervisor'; readonly how: SupervisorTrouble }
  /** A board gets a vote, or loses its own, and all get a new zoo.cfg: see operator.ts. */
  | { readonly kind: 'relist'; readonly sid: number }
  /** For `forMs` a board has the zoo.cfg from `back` changes ago. */
  | { readonly kind: 'oldFile'; readonly target: Target; readonly back: number }
  /** The network is slow for `forMs`. */
  | { readonly kind: 'slow' }
  /** Every client hangs up and goes elsewhere. */
  | { readonly kind: 'moveClients' };

export type TimedFault = Fault & {
  readonly atMs: number;
  readonly forMs: number;
  /** `atMs` counts from this step of the agreement on the ensemble id, not from the start. */
  readonly afterIdStep?: number;
};

export interface Plan {
  readonly seed: number;
  readonly participants: number;
  readonly observers: number;
  readonly clients: number;
  readonly durationMs: number;
  readonly tickTimeMs: number;
  readonly delayMaxMs: number;
  readonly lateOneIn: number;
  readonly lateMaxMs: number;
  readonly diskLatencyMaxMs: number;
  /** Of a client between two bursts of requests. */
  readonly thinkMaxMs: number;
  /** Requests that a client may have in flight. */
  readonly window: number;
  readonly segmentBytes: number;
  /** Log between two snapshots, at least. */
  readonly snapshotLogBytesMin: number;
  /** Committed transactions that a leader has for a DIFF or a TRUNC. */
  readonly historyEntriesMax: number;
  /** Of a znode. Snapshots are taken by the bytes that were logged, so it takes large ones. */
  readonly dataBytesMax: number;
  /**
   * What the clients ask for: `wide` is all there is, `mixed` is without the znodes of regions.ts,
   * `registers` is for the search in `checkers/linearizable.ts`.
   */
  readonly workload: 'mixed' | 'wide' | 'registers';
  /** The last client goes away for good when the faults end, and its session has to run out. */
  readonly vanishes: boolean;
  /** The boards tell an MQTT broker of every change. */
  readonly publishes: boolean;
  /** A peer that had to stop for its board waits at its next start. */
  readonly remembersFaults: boolean;
  /** Each board has a host, and two of them hear a power supervisor. */
  readonly hasHosts: boolean;
  readonly faults: readonly TimedFault[];
}

/** What stands here more than once comes more often. */
const KINDS: readonly CommonKind[] = [
  'kill',
  'powerCut',
  'powerCutAll',
  'hang',
  'stop',
  'cut',
  'cutOneWay',
  'isolate',
  'secede',
  'secede',
  'secede',
  'stall',
  'diskError',
  'clockJump',
  'slow',
  'moveClients',
  'failStop',
  'handOver',
  'handOver',
  'handOver',
  'handOver',
  'full',
  'flushError',
  'bitRot',
  'clockDrift',
  'reconnectStorm',
  'observerAway',
];

/** So long it takes the others to elect a new leader, which is the point of it. */
const SECEDED_MS = 1000;

/** What touches media, or what is to be read from them again. */
const OF_MEDIA: readonly CommonKind[] = [
  'bitRot',
  'kill',
  'powerCut',
  'powerCutAll',
  'full',
  'flushError',
  'diskError',
  'stall',
];

/** Each seed has its own temper, or all of them would explore the same corner. */
export function planOf(seed: number, durationMs = 30_000): Plan {
  const prng = new Prng(seed);
  const participants = prng.pick([3, 3, 3, 3, 5, 5, 1, 4]);
  const observers = prng.pick([0, 0, 0, 0, 0, 1, 1, 2, 3]);
  // Large znodes are for snapshots, and for what becomes of them: a few requests fill the log.
  const isLarge = prng.oneIn(32);
  const kinds = isLarge ? OF_MEDIA : KINDS.filter(() => !prng.oneIn(3));
  const everyMs = 300 + prng.below(4000);
  const lastsMs = 50 + prng.below(6000);
  const faults: TimedFault[] = [];
  if (kinds.length > 0) {
    for (let atMs = prng.below(2 * everyMs); atMs < durationMs; ) {
      const fault = faultOf(prng.pick(kinds), prng, participants + observers);
      const forMs = 10 + prng.below(lastsMs);
      faults.push({ ...fault, atMs, forMs: forMs + (fault.kind === 'secede' ? SECEDED_MS : 0) });
      atMs += 1 + prng.below(2 * everyMs);
    }
  }
  return {
    seed,
    participants,
    observers,
    clients: 2 + prng.below(4),
    durationMs,
    tickTimeMs: prng.pick([200, 500, 1000]),
    delayMaxMs: prng.pick([1, 2, 5, 20]),
    lateOneIn: prng.pick([0, 50, 200]),
    lateMaxMs: prng.pick([20, 200, 1000]),
    diskLatencyMaxMs: prng.pick([1, 5, 20]),
    thinkMaxMs: isLarge ? 200 : prng.pick([50, 100, 400]),
    window: isLarge ? 2 : prng.pick([1, 1, 4, 8]),
    segmentBytes: prng.pick([65_536, 131_072, 262_144]),
    dataBytesMax: isLarge ? 100_000 : 8,
    workload: prng.oneIn(20) ? 'registers' : isLarge ? 'mixed' : 'wide',
    vanishes: prng.oneIn(3),
    publishes: !isLarge && prng.oneIn(4),
    snapshotLogBytesMin: prng.pick([131_072, 262_144, 1_048_576]),
    historyEntriesMax: prng.pick([10, 100, 1000]),
    remembersFaults: false,
    hasHosts: false,
    faults,
  };
}

/**
 * Nothing fails but the leader, again and again, each time with all others there to take its place;
 * no client has so short a timeout that it could not wait for that.
 */
export function leaderPlanOf(seed: number, durationMs = 40_000): Plan {
  const prng = new Prng(seed);
  const faults: TimedFault[] = [];
  for (let atMs = 3000 + prng.below(3000); atMs < durationMs; atMs += 5000 + prng.below(5000)) {
    const how = prng.pick(['kill', 'powerCut', 'stop'] as const);
    faults.push({ kind: 'fell', how, atMs, forMs: 1500 + prng.below(1500) });
  }
  return {
    seed,
    participants: prng.pick([3, 3, 5]),
    observers: prng.oneIn(3) ? 1 : 0,
    clients: 3 + prng.below(4),
    durationMs,
    tickTimeMs: 4000,
    delayMaxMs: prng.pick([1, 2, 5]),
    lateOneIn: 0,
    lateMaxMs: 0,
    diskLatencyMaxMs: prng.pick([1, 5, 20]),
    thinkMaxMs: prng.pick([50, 200, 400]),
    window: prng.pick([1, 4, 16]),
    segmentBytes: 262_144,
    dataBytesMax: 8,
    workload: 'wide',
    vanishes: false,
    publishes: prng.oneIn(4),
    snapshotLogBytesMin: 524_288,
    historyEntriesMax: 500,
    remembersFaults: false,
    hasHosts: false,
    faults,
  };
}

/** Boards get hot, sag, recover and relapse, and nothing else goes wrong. */
export function boardPlanOf(seed: number, durationMs = 600_000): Plan {
  const plan = leaderPlanOf(seed, durationMs);
  const prng = new Prng(seed);
  const participants = prng.pick([3, 5, 5]);
  const boards = participants + plan.observers;
  const faults: TimedFault[] = [];
  for (let atMs = 3000; atMs < durationMs; atMs += 5000 + prng.below(40_000)) {
    const target = prng.oneIn(3) ? 'leader' : 1 + prng.below(boards);
    const celsius = prng.pick([82, 84, 88, 88, 90, 106]);
    const fault = prng.pick<Fault>([
      { kind: 'heat', target, celsius },
      { kind: 'heat', target, celsius },
      { kind: 'sag', target },
      { kind: 'heatAll', celsius: Math.min(celsius, 90) },
    ]);
    faults.push({ ...fault, atMs, forMs: 1000 + prng.below(200_000) });
  }
  const calm = { thinkMaxMs: 4000, window: 1, remembersFaults: true };
  return { ...plan, participants, ...calm, faults };
}

/** Any other plan, in which voters get new cards besides. */
export function forgetfulPlanOf(seed: number, durationMs = 30_000): Plan {
  const plan = planOf(seed, durationMs);
  const prng = new Prng(seed);
  const participants = Math.max(3, plan.participants);
  const faults = [...plan.faults];
  for (let atMs = 1000; atMs < durationMs; atMs += 1000 + prng.below(6000)) {
    const target = prng.oneIn(3) ? 'leader' : 1 + prng.below(participants);
    faults.push({ kind: 'newCard', target, atMs, forMs: 10 + prng.below(3000) });
  }
  return { ...plan, participants, faults };
}

/**
 * Servers get and lose their votes, one at a time, while boards fail, lose their power all at once,
 * and come back with files of any age. There are five boards.
 */
export function membersPlanOf(seed: number, durationMs = 60_000): Plan {
  const plan = planOf(seed, durationMs);
  const prng = new Prng(seed);
  const boards = 5;
  const participants = prng.pick([3, 3, 4, 5]);
  const faults: TimedFault[] = [];
  for (let atMs = 3000; atMs < durationMs; atMs += 500 + prng.below(6000)) {
    const target = prng.oneIn(3) ? 'leader' : 1 + prng.below(boards);
    const forMs = 10 + prng.below(4000);
    const fault = prng.pick<Fault['kind']>([
      'relist',
      'relist',
      'oldFile',
      'oldFile',
      'powerCutAll',
    ]);
    if (fault === 'relist') {
      faults.push({ kind: 'relist', sid: 1 + prng.below(boards), atMs, forMs });
    } else if (fault === 'oldFile') {
      // Several at a time: two of three are a majority.
      const back = 1 + prng.below(4);
      const count = 1 + prng.below(3);
      for (let index = 0; index < count; index += 1) {
        const sid = 1 + ((seed + index + faults.length) % boards);
        faults.push({ kind: 'oldFile', target: sid, back, atMs: atMs + index, forMs: 3 * forMs });
      }
    } else if (prng.oneIn(2)) faults.push({ kind: 'powerCutAll', atMs, forMs });
    else faults.push({ kind: prng.pick(['kill', 'powerCut', 'secede']), target, atMs, forMs });
  }
  const calm = { thinkMaxMs: 400, window: 1, publishes: false };
  return { ...plan, ...calm, participants, observers: boards - participants, faults };
}

/** One voter of three forgets, with the worst that may happen meanwhile, and nothing else. */
export function relapsePlanOf(
  { seed, durationMs }: Pick<Plan, 'seed' | 'durationMs'>,
  how: 'empty card' | 'earlier card',
): Plan {
  const calm = { lateOneIn: 0, delayMaxMs: 5, diskLatencyMaxMs: 5, thinkMaxMs: 60, window: 4 };
  const faults: TimedFault[] = [];
  for (let atMs = 3000 + 50 * (seed % 20); atMs + 6000 < durationMs; atMs += 8000) {
    faults.push({ kind: 'relapse', how, atMs, forMs: 4000 });
  }
  return { ...planOf(seed, durationMs), ...calm, participants: 3, clients: 3, faults };
}

/**
 * The memory of one board lies, and nothing else goes wrong. There are three voters, an observer
 * (4) and enough to do for a few comparisons.
 */
export function corruptedPlanOf(
  { seed, durationMs }: Pick<Plan, 'seed' | 'durationMs'>,
  target: Target,
  how: 'memory' | 'apply',
): Plan {
  return {
    ...planOf(seed, durationMs),
    participants: 3,
    observers: 1,
    clients: 3,
    lateOneIn: 0,
    delayMaxMs: 5,
    diskLatencyMaxMs: 5,
    thinkMaxMs: 60,
    window: 4,
    faults: [{ kind: 'corrupt', target, how, atMs: 4000 + 100 * (seed % 20), forMs: 1 }],
  };
}

/** As reports count it. */
export function nameOf(fault: Fault): string {
  switch (fault.kind) {
    case 'lastWords':
      return `${fault.how} last words`;
    case 'host':
    case 'cable':
    case 'supervisor':
      return `${fault.kind} ${fault.how}`;
    default:
      return fault.kind;
  }
}

/** The others come in plans of their own. */
type CommonKind = Exclude<
  Exclude<Exclude<Fault, LinkFault>['kind'], 'upsAll'>,
  'heat' | 'heatAll' | 'lastWords' | 'busy' | 'host' | 'cable' | 'supervisor' | 'relist' | 'oldFile'
>;

function faultOf(kind: CommonKind, prng: Prng, boards: number): Fault {
  const target: Target = prng.oneIn(3) ? 'leader' : 1 + prng.below(boards);
  const other = 1 + prng.below(boards);
  switch (kind) {
    case 'powerCutAll':
    case 'slow':
    case 'moveClients':
      return { kind };
    case 'secede':
    case 'handOver':
      return { kind, target: prng.oneIn(4) ? target : 'leader' };
    case 'fell':
      return { kind, how: prng.pick(['kill', 'powerCut', 'stop']) };
    case 'cut':
    case 'cutOneWay':
      return { kind, target, other };
    case 'diskError':
      return { kind, target, after: prng.below(20), code: prng.pick(['EIO', 'ENOSPC', 'EROFS']) };
    case 'corrupt':
      return { kind, target, how: prng.pick(['memory', 'apply']) };
    case 'flushError':
      return { kind, target, how: prng.pick(['pages kept', 'pages dropped']) };
    case 'bitRot': {
      const how = prng.pick(['bit', 'zeroed sector'] as const);
      return { kind, target, how, place: prng.below(65_536) / 65_536, cutsPower: prng.oneIn(2) };
    }
    case 'clockDrift':
      return { kind, target, factor: prng.pick([0.5, 0.9, 0.99, 1.01, 1.1, 2]) };
    case 'reconnectStorm':
      return { kind, rounds: 2 + prng.below(12) };
    case 'relapse':
      return { kind, how: prng.pick(['empty card', 'earlier card']) };
    case 'observerAway':
      return { kind, index: prng.below(boards), returnsEmpty: prng.oneIn(2) };
    case 'clockJump':
      return { kind, target, byMs: prng.pick([-3_600_000, -1000, 1000, 3_600_000, 86_400_000]) };
    default:
      return { kind, target };
  }
}
