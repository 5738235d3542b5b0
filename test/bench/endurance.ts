/**
 * `npm run suite -- bench-endurance`: three servers with a million znodes under steady reads and
 * writes. Reports memory growth and worst-case latency, including during snapshots.
 */

import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { parseConnectString } from '../../node/client/session/connect-string.ts';
import { systemTimers } from '../../node/common/system/system-clock.ts';
import { BenchTree } from '../../node/tools/cli/bench/bench-tree.ts';
import type { LoadResult } from '../../node/tools/cli/bench/load-driver.ts';
import {
  prepareWorkload,
  type Workload,
  type WorkloadSettings,
} from '../../node/tools/cli/bench/workloads.ts';
import { fourLetter, parseMntr } from '../helpers/admin/four-letter.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { computeTrend, type MemorySample, RISE_MAX } from './memory-trend.ts';
import { longestPauseMs, PAUSES_DIR, recordPauses } from './pause-probe.ts';
import { residentMb } from './process-usage.ts';
import { useScratchDirectory } from './scratch.ts';
import { SERVERS } from './server-kind.ts';
import { DEFAULTS } from './zookeeper-kinds.ts';

const HELP = `usage: npm run suite -- bench-endurance [options]
  --minutes N   duration (default 60); memory needs five minutes to level off
  --znodes N    znodes of 100 bytes to create first (default 1000000)
  --reads N     per second (default 4000)
  --writes N    per second (default 1000)
  --json FILE   save the figures and memory samples
Exits with code 1 if a server's memory grew by more than ${100 * RISE_MAX} % in the last half, or a
request failed.`;

const SAMPLES = 240;
/** Number of samples to print. */
const PRINTED_SAMPLES = 12;
const DATA_BYTES = 100;
const PAUSE_GOAL_MS = 20;
const MINUTE_MS = 60_000;
const FILL_MINUTES_MAX = 30;

interface Figures {
  readonly latencies: readonly {
    readonly of: string;
    readonly p50Ms: number;
    readonly p999Ms: number;
    readonly maxMs: number;
  }[];
  /** Failed requests, by error name. */
  readonly failures: readonly string[];
  /** Longest pause of the load generator; the latencies include it. */
  readonly ownPauseMs: number;
  /** Measured under load, in sid order. */
  readonly peers: readonly {
    readonly snapshots: number;
    /** The slowest flush. */
    readonly flushMs: number;
    readonly pauseMs: number;
    readonly memory: readonly MemorySample[];
  }[];
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    znodes: { type: 'string', default: '1000000' },
    reads: { type: 'string', default: '4000' },
    writes: { type: 'string', default: '1000' },
    json: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function parseCount(name: 'minutes' | 'znodes' | 'reads' | 'writes'): number {
  const value = Number(values[name]);
  if (!(value > 0)) throw new Error(`--${name} must be a number above 0, not '${values[name]}'`);
  return value;
}

function buildSettings(
  workload: Workload,
  rate: number | null,
  minutes: number,
): Omit<WorkloadSettings, 'servers'> {
  const shape = { connections: 16, outstanding: 64, dataBytes: DATA_BYTES, warmupMs: 0 };
  return { ...shape, workload, rate, durationMs: minutes * MINUTE_MS };
}

/** Creates `znodes` znodes as fast as possible. */
async function fill(ensemble: PicketEnsemble, tree: BenchTree, znodes: number): Promise<void> {
  const { hosts: servers } = parseConnectString(ensemble.connectString);
  const work = { ...buildSettings('create', null, FILL_MINUTES_MAX), servers };
  const driver = await prepareWorkload(work, tree, systemTimers);
  const pollTimer = setInterval(() => {
    if (driver.operations >= znodes) driver.stop();
  }, 10);
  const { answered, errors } = await driver.run();
  clearInterval(pollTimer);
  if (errors.size > 0) throw new Error(`cannot create the znodes: ${formatFailures(errors)}`);
  print(`${answered.toLocaleString('en')} znodes of ${DATA_BYTES} bytes`);
}

/** Runs reads and writes in separate drivers, to get separate latencies. */
async function load(ensemble: PicketEnsemble, tree: BenchTree): Promise<LoadResult[]> {
  const { hosts: servers } = parseConnectString(ensemble.connectString);
  const settings = [
    buildSettings('read', parseCount('reads'), parseCount('minutes')),
    buildSettings('write', parseCount('writes'), parseCount('minutes')),
  ];
  const drivers = await Promise.all(
    settings.map((shape) => prepareWorkload({ ...shape, servers }, tree, systemTimers)),
  );
  return await Promise.all(drivers.map((driver) => driver.run()));
}

/** A server's disk metrics since the last `srst`. */
async function readDiskMetrics(
  clientPort: number,
): Promise<{ snapshots: number; flushMs: number }> {
  const report = parseMntr(await fourLetter(clientPort, 'mntr'));
  const value = (key: string): number => Number(report.get(`zk_${key}`));
  return { snapshots: value('cnt_snapshottime'), flushMs: value('max_fsynctime') };
}

function formatFailures(errors: ReadonlyMap<string, number>): string {
  return [...errors].map(([name, times]) => `${times} ${name}`).join(', ');
}

/** Records the memory use of each process, and prints it periodically. */
function sample(pids: readonly number[], memory: readonly MemorySample[][]): void {
  const atMs = performance.now();
  const residentMbs = pids.map((pid) => residentMb([pid]));
  for (const [index, mb] of residentMbs.entries()) memory[index]?.push({ atMs, mb });
  const progress = (memory[0]?.length ?? 0) / SAMPLES;
  if ((progress * PRINTED_SAMPLES) % 1 !== 0) return;
  print(
    `${Math.round(100 * progress)} %: ${residentMbs.map((mb) => `${mb.toFixed(0)} MB`).join(', ')}`,
  );
}

async function measure(ensemble: PicketEnsemble, dir: string): Promise<Figures> {
  const tree = await BenchTree.create(ensemble.connectString);
  await fill(ensemble, tree, parseCount('znodes'));
  const pids = ensemble.servers.flatMap(({ sid }) => ensemble.pid(sid) ?? []);
  const memory = pids.map((): MemorySample[] => []);
  const sampleTimer = setInterval(
    () => sample(pids, memory),
    (parseCount('minutes') * MINUTE_MS) / SAMPLES,
  );
  await Promise.all(ensemble.clientPorts.map((port) => fourLetter(port, 'srst')));
  const sinceMs = Date.now();
  const results = await load(ensemble, tree);
  clearInterval(sampleTimer);
  const disks = await Promise.all(ensemble.clientPorts.map(readDiskMetrics));
  await tree.close();
  return {
    latencies: results.map(({ latency }, index) => ({
      of: index === 0 ? 'reads' : 'writes',
      p50Ms: latency.percentileMs(50),
      p999Ms: latency.percentileMs(99.9),
      maxMs: latency.maxMs,
    })),
    failures: results.map(({ errors }) => formatFailures(errors)).filter((text) => text !== ''),
    ownPauseMs: longestPauseMs(dir, process.pid, sinceMs),
    peers: pids.map((pid, index) => ({
      snapshots: disks[index]?.snapshots ?? 0,
      flushMs: disks[index]?.flushMs ?? 0,
      pauseMs: longestPauseMs(dir, pid, sinceMs),
      memory: memory[index] ?? [],
    })),
  };
}

/** Prints the figures. Returns false if memory grew or requests failed. */
function report({ latencies, failures, ownPauseMs, peers }: Figures): boolean {
  const ms = (value: number): string => `${value.toFixed(1)} ms`;
  for (const { of, p50Ms, p999Ms, maxMs } of latencies) {
    print(`${of}: median ${ms(p50Ms)}, p99.9 ${ms(p999Ms)}, longest ${ms(maxMs)}`);
  }
  print(`longest pause of the load generator (included above): ${ms(ownPauseMs)}`);
  const trends = peers.map(({ memory }) => computeTrend(memory));
  for (const [index, { snapshots, flushMs, pauseMs }] of peers.entries()) {
    const { meanMb = 0, risenMb = 0, isFlat } = trends[index] ?? {};
    print(
      `server ${index + 1}: ${snapshots} snapshots, longest pause ${ms(pauseMs)}, ` +
        `longest flush ${ms(flushMs)}, ${meanMb.toFixed(0)} MB, ${isFlat ? 'flat' : 'GROWING'} ` +
        `(${risenMb.toFixed(1)} MB in the last half)`,
    );
  }
  const waits = [...latencies.map(({ maxMs }) => maxMs), ...peers.map(({ pauseMs }) => pauseMs)];
  const verdict = Math.max(...waits) <= PAUSE_GOAL_MS ? 'met' : 'missed';
  print(`goal of no wait or pause above ${PAUSE_GOAL_MS} ms: ${verdict}`);
  for (const failure of failures) print(`failed: ${failure}`);
  return failures.length === 0 && trends.every(({ isFlat }) => isFlat);
}

async function main(): Promise<void> {
  const dir = useScratchDirectory();
  recordPauses(dir);
  const probe = pathToFileURL(path.join(import.meta.dirname, 'pause-probe.js')).href;
  const ensemble = await PicketEnsemble.start(SERVERS, {
    ...DEFAULTS,
    wait: true,
    nodeFlags: ['--import', probe],
    env: { [PAUSES_DIR]: dir },
  });
  try {
    const figures = await measure(ensemble, dir);
    if (values.json !== undefined) fs.writeFileSync(values.json, `${JSON.stringify(figures)}\n`);
    process.exitCode = report(figures) ? 0 : 1;
  } finally {
    await ensemble.stop();
  }
}

if (values.help) print(HELP);
else await main();
