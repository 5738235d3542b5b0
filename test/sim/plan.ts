/**
 * A plan fixes a run in advance: the ensemble, the environment and every fault with its time. It is
 * generated from a seed, and can be shrunk. A plan and a commit are enough to reproduce a run.
 * Field names and fault kinds are part of the plan file format, so they must not change.
 */

import { Prng } from '../../node/core/prng.ts';
import type { ApplicationFault, ApplicationSetup } from './applications/setup.ts';
import type { LinkFault } from './link-faults.ts';
import type { ReconfigFault, ReconfigSetup } from './reconfig-faults.ts';
import type { SelfCareFault, SelfCareSetup } from './self-care/setup.ts';
import type { SlowFault } from './slow-faults.ts';
import type { GaspFault } from './world/false-gasps.ts';
import type { CableFault } from './world/serial-cable.ts';
import type { HostAgentFault } from './world/sim-host-agent.ts';
import type { SupervisorFault } from './world/sim-supervisor.ts';

/** A sid, or the leader at the time of the fault. */
export type Target = number | 'leader';

export type Fault =
  | ApplicationFault
  | LinkFault
  | ReconfigFault
  | SelfCareFault
  | SlowFault
  /** Kills the server with SIGKILL, and restarts it after `forMs`. */
  | { readonly kind: 'kill'; readonly target: Target }
  /** Leader failure: it is killed, loses power or is stopped while all other boards are serving. */
  | { readonly kind: 'fell'; readonly how: 'kill' | 'powerCut' | 'stop' }
  /** Cuts the power of one board for `forMs`. */
  | { readonly kind: 'powerCut'; readonly target: Target }
  /** Cuts the power of all boards for `forMs`. */
  | { readonly kind: 'powerCutAll' }
  /** Suspends the server with SIGSTOP for `forMs`. */
  | { readonly kind: 'hang'; readonly target: Target }
  /** Stops the server with SIGTERM, and restarts it after `forMs`. */
  | { readonly kind: 'stop'; readonly target: Target }
  /** The server sends a dying gasp and halts. It is restarted after `forMs`. */
  | { readonly kind: 'failStop'; readonly target: Target }
  /** Requests a leadership transfer. */
  | { readonly kind: 'handOver'; readonly target: Target }
  /** Cuts the link between two boards in both directions. */
  | { readonly kind: 'cut'; readonly target: Target; readonly other: number }
  /** Packets from `target` do not reach `other`. */
  | { readonly kind: 'cutOneWay'; readonly target: Target; readonly other: number }
  /** Cuts all links of a board, including those to clients. */
  | { readonly kind: 'isolate'; readonly target: Target }
  /**
   * Partitions a board from the other boards but not from its clients, so that a leader keeps
   * proposing transactions that no other server receives.
   */
  | { readonly kind: 'secede'; readonly target: Target }
  /** The disk does not respond for `forMs`. */
  | { readonly kind: 'stall'; readonly target: Target }
  /** A disk operation fails after `after` successful ones. The server restarts after `forMs`. */
  | {
      readonly kind: 'diskError';
      readonly target: Target;
      readonly after: number;
      readonly code: 'EIO' | 'ENOSPC' | 'EROFS';
    }
  /**
   * Memory corruption: a znode changes without a transaction (`memory`), or one board misapplies a
   * transaction (`apply`). It affects a znode that clients do not read.
   */
  | { readonly kind: 'corrupt'; readonly target: Target; readonly how: 'memory' | 'apply' }
  /** The disk is full for `forMs`; processes that halt are restarted. */
  | { readonly kind: 'full'; readonly target: Target }
  /**
   * The next flush fails, and later ones do not report the error. `how` says whether the unwritten
   * pages stay in the page cache.
   */
  | {
      readonly kind: 'flushError';
      readonly target: Target;
      readonly how: 'pages kept' | 'pages dropped';
    }
  /**
   * Data on disk is corrupted for `forMs` and then restored, as if from a backup. The board is
   * either power-cycled or keeps running.
   */
  | {
      readonly kind: 'bitRot';
      readonly target: Target;
      readonly how: 'bit' | 'zeroed sector';
      /** Position, from 0 to below 1, among the bytes whose corruption recovery must detect. */
      readonly place: number;
      readonly cutsPower: boolean;
    }
  /** Steps the wall clock by `byMs`. */
  | { readonly kind: 'clockJump'; readonly target: Target; readonly byMs: number }
  /** The clock runs `factor` times as fast as it should for `forMs`. */
  | { readonly kind: 'clockDrift'; readonly target: Target; readonly factor: number }
  /** Resets all connections and briefly cuts all links, `rounds` times within `forMs`. */
  | { readonly kind: 'reconnectStorm'; readonly rounds: number }
  /** Observer `index` (modulo their number) is offline, and may return with an empty disk. */
  | { readonly kind: 'observerAway'; readonly index: number; readonly returnsEmpty: boolean }
  /** SD card replacement: a voter is off for `forMs`, and restarts with an empty card. */
  | { readonly kind: 'newCard'; readonly target: Target }
  /** For `forMs` the board runs with another ensemble's SD card: see foreign-data.ts. */
  | { readonly kind: 'foreignCard'; readonly target: Target }
  /** Worst-case data loss: a voter loses writes, then its leader fails (see relapse.ts). */
  | { readonly kind: 'relapse'; readonly how: 'empty card' | 'earlier card' }
  /** The CPU has this temperature for `forMs`. */
  | { readonly kind: 'heat'; readonly target: Target; readonly celsius: number }
  /** All boards have this temperature. */
  | { readonly kind: 'heatAll'; readonly celsius: number }
  /** A UPS shared by all boards reports this for `forMs`. */
  | { readonly kind: 'upsAll'; readonly status: string; readonly percent: number }
  /** Voltage sag: the board's supply voltage is low for `forMs`. */
  | { readonly kind: 'sag'; readonly target: Target }
  /** Injects false dying gasps for `forMs`, some about `target`: see world/false-gasps.ts. */
  | { readonly kind: 'lastWords'; readonly target: Target; readonly how: GaspFault }
  /** The server is running but unresponsive for `forMs`. */
  | { readonly kind: 'busy'; readonly target: Target }
  /** A fault of the board's host agent: see world/sim-host-agent.ts. */
  | { readonly kind: 'host'; readonly target: Target; readonly how: HostAgentFault }
  /** A fault of one of the two cables between the supervisor and the host agents. */
  | { readonly kind: 'cable'; readonly index: number; readonly how: CableFault }
  /** A fault of the supervisor: see world/sim-supervisor.ts. */
  | { readonly kind: 'supervisor'; readonly how: SupervisorFault }
  /** Membership change: a board becomes a voter or an observer (see operator.ts). */
  | { readonly kind: 'relist'; readonly sid: number }
  /** Stale configuration: for `forMs` a board has the zoo.cfg from `back` changes ago. */
  | { readonly kind: 'oldFile'; readonly target: Target; readonly back: number }
  /** The network is slow for `forMs`. */
  | { readonly kind: 'slow' }
  /** Every client disconnects and moves to another server. */
  | { readonly kind: 'moveClients' };

export type TimedFault = Fault & {
  readonly atMs: number;
  readonly forMs: number;
  /** If set, `atMs` is relative to this step of the ensemble id agreement. */
  readonly afterIdStep?: number;
};

export interface Plan extends SelfCareSetup {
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
  /** A client's maximum pause between bursts of requests. */
  readonly thinkMaxMs: number;
  /** Requests that a client may have in flight. */
  readonly window: number;
  readonly segmentBytes: number;
  /** Minimum log size between snapshots. */
  readonly snapshotLogBytesMin: number;
  /** How many committed transactions a leader keeps for a DIFF or a TRUNC. */
  readonly historyEntriesMax: number;
  /** Maximum znode size. Snapshots are triggered by log size, so they need large znodes. */
  readonly dataBytesMax: number;
  /**
   * `wide` has all requests, and `mixed` omits the racing requests of regions.ts. `registers`
   * writes a few independent znodes, for `checkers/linearizable.ts`. With `syncs`, one client
   * writes and the others read after a sync.
   */
  readonly workload: 'mixed' | 'wide' | 'registers' | 'syncs';
  /** The last client disappears when the faults end, and its session must expire. */
  readonly vanishes: boolean;
  /** The boards publish every change to an MQTT broker. */
  readonly publishes: boolean;
  /**
   * `lossy`: it restarts and refuses events. `reconfigured`: each process has its own settings.
   * `floating`: it fails over to an empty broker.
   */
  readonly broker: (typeof BROKERS)[number] | 'floating';
  /** If it publishes: clients make locks, and the bridge reports them. */
  readonly hasLocks: boolean;
  /** How many `picket-zk/mqtt` subscribers the broker has. */
  readonly subscribers: number;
  /** A server that halted for a board fault applies the rejoin backoff at its next start. */
  readonly remembersFaults: boolean;
  /** Each board has a host agent, and two of them are connected to a supervisor. */
  readonly hasHosts: boolean;
  /** If present, the servers have `reconfigEnabled=true`. */
  readonly reconfig?: ReconfigSetup;
  /** If present, these run instead of the recording clients. */
  readonly applications?: ApplicationSetup;
  /** The boards in the domain of `picket.leader.prefer`, and one that lacks the key. */
  readonly preference?: { readonly homeSids: readonly number[]; readonly outdatedSid?: number };
  /** Coverage events that fail a directed plan. */
  readonly forbids?: readonly string[];
  readonly faults: readonly TimedFault[];
}

const BROKERS = ['reliable', 'lossy', 'reconfigured'] as const;

/** Repeated entries are more likely. */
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

/** Extra duration of a `secede` fault, so that the others have time to elect a new leader. */
const SECESSION_EXTRA_MS = 1000;

/** Faults that affect disks or trigger recovery. */
const DISK_KINDS: readonly CommonKind[] = [
  'bitRot',
  'kill',
  'powerCut',
  'powerCutAll',
  'full',
  'flushError',
  'diskError',
  'stall',
];

/** Each seed gets its own mix of faults and parameters, so that seeds explore different states. */
export function generatePlan(seed: number, durationMs = 30_000): Plan {
  const prng = new Prng(seed);
  const participants = prng.pick([3, 3, 3, 3, 5, 5, 1, 4]);
  const observers = prng.pick([0, 0, 0, 0, 0, 1, 1, 2, 3]);
  // Large znodes exercise snapshots: a few requests fill the log.
  const isLarge = prng.oneIn(32);
  const kinds = isLarge ? DISK_KINDS : KINDS.filter(() => !prng.oneIn(3));
  const meanIntervalMs = 300 + prng.below(4000);
  const maxDurationMs = 50 + prng.below(6000);
  const faults: TimedFault[] = [];
  if (kinds.length > 0) {
    for (let atMs = prng.below(2 * meanIntervalMs); atMs < durationMs; ) {
      const fault = generateFault(prng.pick(kinds), prng, participants + observers);
      const forMs = 10 + prng.below(maxDurationMs);
      faults.push({
        ...fault,
        atMs,
        forMs: forMs + (fault.kind === 'secede' ? SECESSION_EXTRA_MS : 0),
      });
      atMs += 1 + prng.below(2 * meanIntervalMs);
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
    broker: brokerOf(seed),
    hasLocks: true,
    subscribers: 3,
    snapshotLogBytesMin: prng.pick([131_072, 262_144, 1_048_576]),
    historyEntriesMax: prng.pick([10, 100, 1000]),
    remembersFaults: false,
    hasHosts: false,
    faults,
  };
}

/**
 * Only the leader fails, repeatedly, and always while all others are serving. Session timeouts are
 * long enough to survive a failover.
 */
export function generateLeaderPlan(seed: number, durationMs = 40_000): Plan {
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
    broker: brokerOf(seed),
    hasLocks: true,
    subscribers: 3,
    snapshotLogBytesMin: 524_288,
    historyEntriesMax: 500,
    remembersFaults: false,
    hasHosts: false,
    faults,
  };
}

/** Every plan publishes, under all default faults or those of `generateLeaderPlan`. */
export function generateMqttPlan(seed: number, durationMs: number): Plan {
  const plan = (seed % 4 === 0 ? generateLeaderPlan : generatePlan)(seed, durationMs);
  return { ...plan, publishes: true, dataBytesMax: 8, workload: 'wide' };
}

/** The only faults are recurring heat and low voltage. */
export function generateBoardFaultPlan(seed: number, durationMs = 600_000): Plan {
  const plan = generateLeaderPlan(seed, durationMs);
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
  const overrides = { thinkMaxMs: 4000, window: 1, remembersFaults: true };
  return { ...plan, participants, ...overrides, faults };
}

/** A default plan in which voters also get empty SD cards. */
export function generateDataLossPlan(seed: number, durationMs = 30_000): Plan {
  const plan = generatePlan(seed, durationMs);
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
 * Five boards. Voters are added and removed one at a time, while boards fail, lose power
 * simultaneously, and restart with a zoo.cfg of any age.
 */
export function generateMembershipPlan(seed: number, durationMs = 60_000): Plan {
  const plan = generatePlan(seed, durationMs);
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
      // Give several boards the old file at once: two are a majority of an old list of three.
      const back = 1 + prng.below(4);
      const count = 1 + prng.below(3);
      for (let index = 0; index < count; index += 1) {
        const sid = 1 + ((seed + index + faults.length) % boards);
        faults.push({ kind: 'oldFile', target: sid, back, atMs: atMs + index, forMs: 3 * forMs });
      }
    } else if (prng.oneIn(2)) faults.push({ kind: 'powerCutAll', atMs, forMs });
    else faults.push({ kind: prng.pick(['kill', 'powerCut', 'secede']), target, atMs, forMs });
  }
  const overrides = { thinkMaxMs: 400, window: 1, publishes: false };
  return { ...plan, ...overrides, participants, observers: boards - participants, faults };
}

/** One voter of three loses data under the worst-case schedule; there are no other faults. */
export function generateRelapsePlan(
  { seed, durationMs }: Pick<Plan, 'seed' | 'durationMs'>,
  how: 'empty card' | 'earlier card',
): Plan {
  const overrides = { lateOneIn: 0, delayMaxMs: 5, diskLatencyMaxMs: 5, thinkMaxMs: 60, window: 4 };
  const faults: TimedFault[] = [];
  for (let atMs = 3000 + 50 * (seed % 20); atMs + 6000 < durationMs; atMs += 8000) {
    faults.push({ kind: 'relapse', how, atMs, forMs: 4000 });
  }
  return { ...generatePlan(seed, durationMs), ...overrides, participants: 3, clients: 3, faults };
}

/**
 * The only fault is memory corruption on one board. There are three voters, an observer (sid 4),
 * and enough load for a few digest comparisons.
 */
export function generateCorruptionPlan(
  { seed, durationMs }: Pick<Plan, 'seed' | 'durationMs'>,
  target: Target,
  how: 'memory' | 'apply',
): Plan {
  return {
    ...generatePlan(seed, durationMs),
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

/** The fault's name in reports. */
export function faultName(fault: Fault): string {
  switch (fault.kind) {
    case 'lastWords':
      return `${fault.how} dying gasp`;
    case 'application':
    case 'host':
    case 'cable':
    case 'supervisor':
    case 'reconfig':
      return `${fault.kind} ${fault.how}`;
    default:
      return fault.kind;
  }
}

/** The divisors are odd, because `generateSoakPlan` selects by the seed's low bits. */
function brokerOf(seed: number): Plan['broker'] {
  return seed % 5 === 2 ? 'floating' : (BROKERS[seed % BROKERS.length] ?? 'reliable');
}

/** The fault kinds that `generateFault` can produce. The others occur only in dedicated plans. */
type CommonKind = Exclude<
  Exclude<
    Exclude<Fault, LinkFault | ReconfigFault | SelfCareFault | SlowFault>['kind'],
    'upsAll' | 'application'
  >,
  'heat' | 'heatAll' | 'lastWords' | 'busy' | 'host' | 'cable' | 'supervisor' | 'relist' | 'oldFile'
>;

function generateFault(kind: CommonKind, prng: Prng, boards: number): Fault {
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
