/** The benchmark's tests, by name. */
import type { LoadDriver, LoadResult } from '../../node/tools/cli/bench/load-driver.ts';
import type { Workload } from '../../node/tools/cli/bench/workloads.ts';
import { withCpuLimit } from './cgroup.ts';
import type { DataDisks, DiskTraffic } from './data-disks.ts';
import { runRound } from './failover-round.ts';
import type { FigureId } from './figures.ts';
import { cpuSeconds, residentMb } from './process-usage.ts';
import type { BenchWork, RunningServers } from './server-kind.ts';

export interface BenchContext {
  readonly servers: RunningServers;
  readonly durationMs: number;
  readonly warmupMs: number;
  /** Requests per second for the latency test, derived from the baseline's throughput. */
  readonly rate: () => number;
  readonly record: (figure: FigureId, value: number) => void;
}

export const DATA_BYTES = 100;
const REQUESTS = 100_000;
/** Bytes written to each disk before measuring: more log than any of the servers retains. */
const LOG_BYTES_BEFORE = 96_000_000;
/** Repetitions per failure type and round, because election times vary. */
const FAILOVERS = 2;
const FAILOVER_LOAD = { writersPerServer: 4, dataBytes: DATA_BYTES };
/** A client leaves a silent server after two thirds of its session timeout. */
const LEADER_SESSION_MS = 6000;
const SIZE_LOAD = { connections: 8, outstanding: 4, znodes: 20, rate: null };
const WARMUP_SHARES = [
  ['read', 0.2],
  ['write', 0.8],
] as const;
const ZNODES = 50_000;
const CREATE_TIMEOUT_MS = 300_000;
const POLL_MS = 5;

export type BenchTest = (context: BenchContext) => Promise<void>;

/** Tests that share one set of servers, in this order. */
export const TESTS = {
  'write-1x1': createLoadTest('write-1x1', 'write', 1, 1, 'write-1x1-cpu'),
  'write-8x16': createLoadTest('write-8x16', 'write', 8, 16),
  'write-64x16': createLoadTest('write-64x16', 'write', 64, 16, 'write-cpu'),
  create: createLoadTest('create', 'create', 64, 16),
  read: createLoadTest('read', 'read', 64, 16, 'read-cpu'),
  mixed: createLoadTest('mixed', 'mixed', 64, 16),
  watch: createLoadTest('watch', 'watch', 50, 16),
  'clients-write': createLoadTest('clients-write', 'write', 200, 1),
  'clients-read': createLoadTest('clients-read', 'read', 200, 1),
  latency: async (context: BenchContext): Promise<void> => {
    const work = { workload: 'write', connections: 64, outstanding: 16 } as const;
    await withDriver(context, { ...work, rate: context.rate() }, async (driver) => {
      const { latency } = await runChecked(driver);
      context.record('latency-p50', latency.percentileMs(50));
      context.record('latency-p99', latency.percentileMs(99));
    });
  },
  memory: (context: BenchContext): Promise<void> => {
    context.record('memory', residentMb(context.servers.pids));
    return Promise.resolve();
  },
  quarter: async (context: BenchContext): Promise<void> => {
    for (const workload of ['write', 'read'] as const) {
      await withDriver(
        context,
        { workload, connections: 16, outstanding: 16, rate: null },
        async (driver) => {
          const result = await withCpuLimit(context.servers.pids, 1 / 4, () => runChecked(driver));
          context.record(`quarter-${workload}`, result.perSecond);
        },
      );
    }
  },
  'silent-default': createSilenceTest('silent-default', 1),
  // Runs last, because restarted servers lose their warm-up.
  failover: async ({ servers, record }: BenchContext): Promise<void> => {
    if (servers.ensemble === undefined) return;
    for (let repetition = 0; repetition < FAILOVERS; repetition += 1) {
      for (const end of ['kill', 'stop'] as const) {
        const options = { end, ...FAILOVER_LOAD };
        record(`failover-${end}`, (await runRound(servers.ensemble, options)).anyMs);
      }
    }
  },
} as const satisfies Record<string, BenchTest>;

/** These share another set, because their gigabytes of log would slow down a failover. */
export const SIZE_TESTS = {
  'size-read-1kb': createSizeTest('read', 1),
  'size-read-10kb': createSizeTest('read', 10),
  'size-read-100kb': createSizeTest('read', 100),
  'size-write-1kb': createSizeTest('write', 1),
  'size-write-10kb': createSizeTest('write', 10),
  'size-write-100kb': createSizeTest('write', 100),
} as const satisfies Record<string, BenchTest>;

/** For servers with `hasShortTimeouts`. */
export const measureShortSilence = createSilenceTest('silent-short', FAILOVERS);

/** The tests for servers on model boards, which fewer clients saturate. */
export const BOARD_TESTS = {
  'write-1x1': createLoadTest('write-1x1', 'write', 1, 1),
  'write-16x16': createLoadTest('write-16x16', 'write', 16, 16),
  'read-16x16': createLoadTest('read-16x16', 'read', 16, 16),
  memory: TESTS.memory,
  'silent-default': TESTS['silent-default'],
  // Once per round: a JVM that restarts at a board's speed would be cold for minutes.
  failover: async ({ servers, record }: BenchContext): Promise<void> => {
    if (servers.ensemble === undefined) return;
    const gap = await runRound(servers.ensemble, { end: 'kill', ...FAILOVER_LOAD, isLast: true });
    record('failover-kill', gap.anyMs);
  },
} as const satisfies Record<string, BenchTest>;

/** Warms up JIT compilers and caches with `totalMs` of full load, most of it writes. */
export async function warmUp(context: BenchContext, totalMs: number): Promise<void> {
  for (const [workload, share] of WARMUP_SHARES) {
    const work = { workload, connections: 64, outstanding: 16, rate: null };
    const times = { durationMs: share * totalMs, warmupMs: 0 };
    await withDriver({ ...context, ...times }, work, (driver) => driver.run());
  }
}

/** Measures the memory of fresh servers with equal numbers of znodes, however fast they are. */
export async function measureZnodes(context: BenchContext): Promise<void> {
  const load = { connections: 16, outstanding: 16, rate: null };
  const untimed = { ...context, durationMs: CREATE_TIMEOUT_MS, warmupMs: 0 };
  await withDriver(untimed, { ...load, workload: 'create' }, async (driver) => {
    await runOperations(driver, ZNODES);
    await withDriver(context, { ...load, workload: 'mixed' }, async (mixed) => {
      await runChecked(mixed);
      context.record('memory-znodes', residentMb(context.servers.pids));
    });
  });
}

/** Stops the driver after at least `count` operations. */
export async function runOperations(driver: LoadDriver, count: number): Promise<void> {
  const poll = setInterval(() => driver.operations >= count && driver.stop(), POLL_MS);
  const { answered } = await runChecked(driver).finally(() => clearInterval(poll));
  if (answered < count) throw new Error(`only ${answered} of ${count} operations were answered`);
}

/**
 * Measures the steady-state disk traffic per write, for servers with their data on `disks`. It
 * first writes until log files are being recycled, so that their preallocation is not counted.
 */
export async function measureDevice(context: BenchContext, disks: DataDisks): Promise<void> {
  const targetBytes = disks.traffic().bytes + disks.count * LOG_BYTES_BEFORE;
  while (disks.traffic().bytes < targetBytes) {
    const work = { workload: 'write', connections: 64, outstanding: 16, rate: null } as const;
    await withDriver(context, { ...work, dataBytes: 1000 }, runChecked);
  }
  const singleClient = await trafficPerWrite(context, disks, 1, 1);
  context.record('device-bytes', singleClient.bytes);
  context.record('device-flushes', singleClient.flushes);
  context.record('device-bytes-busy', (await trafficPerWrite(context, disks, 64, 16)).bytes);
}

async function trafficPerWrite(
  context: BenchContext,
  disks: DataDisks,
  connections: number,
  outstanding: number,
): Promise<DiskTraffic> {
  const work = { workload: 'write', connections, outstanding, rate: null } as const;
  const traffic = await withDriver(context, work, async (driver) => {
    const before = disks.traffic();
    const { answered } = await runChecked(driver);
    const after = disks.traffic();
    const writes = answered * disks.count;
    return {
      bytes: (after.bytes - before.bytes) / writes,
      flushes: (after.flushes - before.flushes) / writes,
    };
  });
  if (traffic === undefined) throw new Error('this kind of server does not support writes');
  return traffic;
}

function createLoadTest(
  figure: FigureId,
  workload: Workload,
  connections: number,
  outstanding: number,
  cpuFigure?: FigureId,
): BenchTest {
  return async (context) => {
    const { pids } = context.servers;
    const work = { workload, connections, outstanding, rate: null };
    await withDriver(context, work, async (driver) => {
      const before = cpuSeconds(pids);
      const { perSecond, answered, latency } = await runChecked(driver);
      context.record(figure, perSecond);
      if (figure === 'write-1x1' && latency.count > 0)
        context.record('write-1x1-latency', latency.percentileMs(50));
      if (cpuFigure === undefined) return;
      context.record(cpuFigure, ((cpuSeconds(pids) - before) * REQUESTS) / answered);
    });
  };
}

function createSizeTest(workload: 'read' | 'write', kilobytes: 1 | 10 | 100): BenchTest {
  return async (context) => {
    const work = { ...SIZE_LOAD, workload, dataBytes: 1000 * kilobytes };
    // The JVM recompiles for several seconds after the workload changes.
    const warmupMs = 2 * context.durationMs;
    const result = await withDriver({ ...context, warmupMs }, work, runChecked);
    if (result !== undefined) context.record(`size-${workload}-${kilobytes}kb`, result.perSecond);
  };
}

/** Freezes the leader. Like an unplugged board, it neither answers nor closes its connections. */
function createSilenceTest(
  figure: 'silent-default' | 'silent-short',
  repetitions: number,
): BenchTest {
  return async ({ servers: { ensemble }, record }) => {
    if (ensemble === undefined) return;
    const options = { end: 'hang', ...FAILOVER_LOAD, leaderSessionMs: LEADER_SESSION_MS } as const;
    for (let repetition = 0; repetition < repetitions; repetition += 1) {
      const { anyMs, leaderClientMs } = await runRound(ensemble, options);
      record(figure, anyMs);
      if (leaderClientMs !== undefined) record(`${figure}-client`, leaderClientMs);
    }
  };
}

/** Returns undefined if the servers do not support the workload. */
export async function withDriver<T>(
  { servers, durationMs, warmupMs }: Omit<BenchContext, 'rate' | 'record'>,
  work: Omit<BenchWork, 'dataBytes' | 'durationMs' | 'warmupMs'> & { readonly dataBytes?: number },
  use: (driver: LoadDriver) => Promise<T>,
): Promise<T | undefined> {
  const prepared = await servers.prepare({ dataBytes: DATA_BYTES, ...work, durationMs, warmupMs });
  if (prepared === undefined) return undefined;
  try {
    return await use(prepared.driver);
  } finally {
    await prepared.remove();
  }
}

/** Throws if any operation failed, because the result would not be comparable. */
export async function runChecked(driver: LoadDriver): Promise<LoadResult> {
  const loadResult = await driver.run();
  const failed = [...loadResult.errors].map(([name, count]) => `${count} ${name}`);
  if (failed.length > 0) throw new Error(`operations failed: ${failed.join(', ')}`);
  if (loadResult.answered === 0) throw new Error('no operation was answered');
  return loadResult;
}
