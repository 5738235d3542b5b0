/**
 * `npm run suite -- bench-whole-board`: what a board costs with the features of `picket init --mqtt
 * --web-ui read`, beside the last release and ZooKeeper. Each board is a control group with the
 * memory of a 1 GB board. The ensembles idle at the same time, and then take turns under load.
 * With `--check`, this is the suite `bench-regression`.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import { roundRobin } from '../../node/tools/cli/bench/load-client.ts';
import { RELEASES } from '../helpers/apache/released.ts';
import { startMosquitto } from '../helpers/mqtt/mqtt.ts';
import { runCommand } from '../helpers/system/system-commands.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import { MEMORY_MIB } from './board-model.ts';
import { Cgroup, cgroupsMissing } from './cgroup.ts';
import { log, parsePositive, parseRounds, print, runMain } from './command-line.ts';
import { compareCosts, TOLERANCE } from './comparison.ts';
import { DATA, PATHS } from './mqtt-writer.ts';
import { PicketBuild } from './picket-build.ts';
import { anonymousMb, childCpuMs, proportionalMb, startCpuMeter } from './process-usage.ts';
import { describeMachine, medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { type RunningServers, SERVERS, type ServerKind, withServers } from './server-kind.ts';
import { alignColumns, formatNumber, formatRange } from './table.ts';
import { runChecked, withDriver } from './tests.ts';
import { picketKind, zookeeper } from './zookeeper-kinds.ts';

const HELP = `usage: npm run suite -- bench-whole-board [options]
  --against COMMIT  or a released version (default: the last release)
  --check           exit with code 1 if a cost has risen; adds reads, single writes and wear,
                    and omits ZooKeeper
  --rounds N        at least 2 with --check (default 5)
  --idle N          seconds of measurement while idle (default 30)
  --settle N        seconds from the start to that measurement (default 75)
  --node FILE       the Node.js of both builds (default: the packaged one)
Needs root, Mosquitto and ZooKeeper. Exits with code 2 if it cannot measure.`;

const WRITES = 40_000;
const WRITERS = 32;
const SAMPLE_MS = 100;
const COMMAND_RUNS = 5;
/** On a busy machine, an election can interrupt a round. */
const RETRIES = 2;
const COSTS = {
  idleCpu: 'idle: CPU time (ms/s)',
  idlePss: 'idle: PSS (MB)',
  idleAnonymous: 'idle: anonymous memory (MB)',
  processes: 'idle: processes',
  peak: `${formatNumber(WRITES)} writes: peak anonymous memory (MB)`,
  writeCpu: 'CPU time per write (µs)',
  loadedPss: 'PSS after the writes (MB)',
  get: 'picket get: CPU time (ms)',
  status: 'picket status: CPU time (ms)',
};
/** The additional costs of `--check`. */
const WORKLOADS = {
  'CPU time per read (µs)': { workload: 'read', connections: 64, outstanding: 16 },
  'CPU time per single write (µs)': { workload: 'write', connections: 1, outstanding: 1 },
} as const;
const WORKLOAD_MS = 2000;
const WEAR_COST = 'bytes written per single write';
/** Enough for two snapshots. */
const WEAR_WRITES = 8200;

interface IdleTimes {
  readonly settleSeconds: number;
  readonly seconds: number;
}

interface Contender {
  readonly kind: ServerKind;
  readonly build?: PicketBuild;
  /** One value per round, by the cost's title. */
  readonly costs: Map<string, number[]>;
}

interface Boards {
  readonly servers: RunningServers;
  readonly connectString: string;
  pids(): number[];
  record(cost: string, value: number): void;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      against: { type: 'string', default: RELEASES.at(-1)?.version ?? '' },
      check: { type: 'boolean', default: false },
      rounds: { type: 'string', default: '5' },
      idle: { type: 'string', default: '30' },
      settle: { type: 'string', default: '75' },
      node: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(HELP);
  const rounds = parseRounds(values.rounds, values.check ? 2 : 1);
  const idleTimes: IdleTimes = {
    settleSeconds: parsePositive('settle', values.settle),
    seconds: parsePositive('idle', values.idle),
  };
  const problem = cgroupsMissing() ?? (values.check ? undefined : zookeeper.skipReason());
  if (problem !== undefined) throw new Error(problem);
  useScratchDirectory();
  const build = await PicketBuild.current(values.node);
  const older = picketContender(values.against, build.atCommit(values.against));
  const current = picketContender('this checkout', build);
  const others: Contender[] = values.check ? [] : [{ kind: zookeeper, costs: new Map() }];
  for (let round = 1, failures = 0; round <= rounds; ) {
    log(`round ${round} of ${rounds}`);
    const builds = round % 2 === 1 ? [older, current] : [current, older];
    const contenders = [...builds, ...others];
    try {
      await measureRound(contenders, idleTimes, values.check);
      round += 1;
    } catch (error) {
      failures += 1;
      if (failures > RETRIES) throw error;
      log(`repeating the round: ${errorMessage(error)}`);
      // Rounds are compared in pairs, so a partial one must leave no value.
      for (const { costs } of contenders) for (const all of costs.values()) all.splice(round - 1);
    }
  }
  printTable(others, older, current);
  print(`\nPer board, within ${MEMORY_MIB} MiB. Rounds: ${rounds}.`);
  print(`Measured on ${describeMachine(build.nodeVersion)}.`);
  if (values.check) checkCosts(older, current);
  else print('ZooKeeper runs without TLS. Its JVMs share their code, which lowers their PSS.');
}

/** Each launch gets a new broker, so that no retained message causes extra work. */
function picketContender(name: string, build: PicketBuild): Contender {
  const keyFile = path.join(tempDir(), 'cluster.key');
  fs.writeFileSync(keyFile, randomBytes(32).toString('hex'), { mode: 0o600 });
  const launch: ServerKind['launch'] = async (options) => {
    const broker = await startMosquitto();
    if (broker === undefined) throw new Error('Mosquitto is missing: apt install mosquitto');
    const config = [
      `picket.cluster.keyFile=${keyFile}`,
      'picket.cluster.tls=require',
      `picket.mqtt.url=${broker.url}`,
      'picket.mqtt.catchUp=true',
      'picket.page=read',
      // Keeps the host agents from shutting this machine down.
      'picket.trial=true',
    ];
    try {
      const servers = await picketKind(name, build, config).launch(options);
      return { ...servers, stop: () => servers.stop().finally(() => broker.program.stop()) };
    } catch (error) {
      await broker.program.stop();
      throw error;
    }
  };
  return { kind: { ...picketKind(name, build), launch }, build, costs: new Map() };
}

async function measureRound(
  contenders: readonly Contender[],
  times: IdleTimes,
  hasWorkloads: boolean,
): Promise<void> {
  const entries = contenders.map((it) => ({
    ...it,
    groups: Array.from(
      { length: SERVERS },
      () => new Cgroup({ memoryBytes: MEMORY_MIB * 2 ** 20 }),
    ),
  }));
  const launches = entries.map(({ kind, groups }) => {
    const commandPrefix = (sid: number) => groups[sid - 1]?.commandPrefix ?? [];
    return () => kind.launch({ hasAgents: true, commandPrefix });
  });
  await withServers(launches, async (running) => {
    const all = entries.map(({ build, costs, groups }, index) => ({
      build,
      servers: running[index] as RunningServers,
      connectString: running[index]?.ensemble?.connectString ?? '',
      pids: () => groups.flatMap((group) => group.pids),
      record: (cost: string, value: number) => costs.set(cost, [...(costs.get(cost) ?? []), value]),
    }));
    await Promise.all(all.map((boards) => measureIdle(boards, times)));
    for (const boards of all) await measureWrites(boards);
    for (const boards of all) if (boards.build) measureCommands(boards, boards.build);
    if (hasWorkloads) for (const boards of all) await measureWorkloads(boards);
    if (hasWorkloads) for (const boards of all) await measureWear(boards);
  });
  for (const group of entries.flatMap(({ groups }) => groups)) group.remove();
}

async function measureIdle({ pids, record }: Boards, times: IdleTimes): Promise<void> {
  await delay(times.settleSeconds * 1000);
  const startMs = performance.now();
  const readCpuMs = startBoardCpuMeter(pids());
  await delay(times.seconds * 1000);
  record(COSTS.idleCpu, (readCpuMs() * 1000) / (performance.now() - startMs));
  record(COSTS.idlePss, proportionalMb(pids()) / SERVERS);
  record(COSTS.idleAnonymous, anonymousMb(pids()) / SERVERS);
  record(COSTS.processes, pids().length / SERVERS);
}

async function measureWrites({ connectString, pids, record }: Boards): Promise<void> {
  // One session per server, so that it does not matter which one leads.
  const clients = connectString.split(',').map((it) => new ZooKeeperClient({ connectString: it }));
  let peakMb = 0;
  const sampler = setInterval(() => {
    peakMb = Math.max(peakMb, anonymousMb(pids()));
  }, SAMPLE_MS);
  try {
    await Promise.all(clients.map((client) => client.connect()));
    await Promise.all(['/bench', ...PATHS].map((znode) => clients[0]?.create(znode, DATA)));
    const readCpuMs = startBoardCpuMeter(pids());
    const write = async (writer: number): Promise<void> => {
      for (let i = writer; i < WRITES; i += WRITERS)
        await roundRobin(clients, writer).setData(roundRobin(PATHS, i), DATA);
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
    record(COSTS.writeCpu, (readCpuMs() * 1000) / WRITES);
    record(COSTS.peak, peakMb / SERVERS);
    record(COSTS.loadedPss, proportionalMb(pids()) / SERVERS);
  } finally {
    clearInterval(sampler);
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function measureWorkloads({ servers, pids, record }: Boards): Promise<void> {
  const context = { servers, durationMs: WORKLOAD_MS, warmupMs: 0 };
  for (const [cost, work] of Object.entries(WORKLOADS)) {
    await withDriver(context, { ...work, rate: null }, async (driver) => {
      const readCpuMs = startBoardCpuMeter(pids());
      const { answered } = await runChecked(driver);
      record(cost, (readCpuMs() * 1000) / answered);
    });
  }
}

/** Asks the device, because a process's own count has whole folios of the page cache. */
async function measureWear({ connectString, record }: Boards): Promise<void> {
  const device = runCommand('stat', '--format=%Hd:%Ld', tempDir()).trim();
  const statFile = `/sys/dev/block/${device}/stat`;
  if (!fs.existsSync(statFile)) return log('the bytes written are unknown on this file system');
  const writtenBytes = (): number => {
    runCommand('sync');
    return 512 * Number(fs.readFileSync(statFile, 'utf8').trim().split(/\s+/)[6]);
  };
  const client = new ZooKeeperClient({ connectString });
  try {
    await client.connect();
    const beforeBytes = writtenBytes();
    for (let i = 0; i < WEAR_WRITES; i += 1) await client.setData('/bench', DATA);
    record(WEAR_COST, (writtenBytes() - beforeBytes) / SERVERS / WEAR_WRITES);
  } finally {
    await client.close();
  }
}

function measureCommands({ connectString, record }: Boards, build: PicketBuild): void {
  // A board has no extra certificates, and reading them would slow down every start.
  const picket = ['-u', 'NODE_EXTRA_CA_CERTS', ...build.command(1)];
  const measure = (...args: string[]): number => {
    const beforeMs = childCpuMs([process.pid]);
    for (let run = 0; run < COMMAND_RUNS; run += 1)
      runCommand('env', ...picket, ...args, '--server', connectString);
    return (childCpuMs([process.pid]) - beforeMs) / COMMAND_RUNS;
  };
  record(COSTS.get, measure('get', '/bench'));
  record(COSTS.status, measure('status'));
}

/** The average of the boards, including children that come and go. */
function startBoardCpuMeter(pids: readonly number[]): () => number {
  const [readCpuMs, beforeMs] = [startCpuMeter(pids), childCpuMs(pids)];
  return () => (readCpuMs() + childCpuMs(pids) - beforeMs) / SERVERS;
}

function checkCosts(older: Contender, current: Contender): void {
  const risen = [...current.costs].flatMap(([cost, after]) =>
    compareCosts(older.costs.get(cost) ?? [], after).verdict === 'regression' ? [cost] : [],
  );
  print(`A cost has risen if its whole interval is above ${1 + TOLERANCE}.`);
  print(risen.length === 0 ? 'No cost has risen.' : `These have risen: ${risen.join('; ')}.`);
  if (risen.length > 0) process.exitCode = 1;
}

function printTable(others: readonly Contender[], older: Contender, current: Contender): void {
  const columns = [...others, older, current];
  const titles = [...Object.values(COSTS), ...Object.keys(WORKLOADS), WEAR_COST];
  const measured = titles.filter((cost) => current.costs.has(cost));
  const rows = measured.map((cost) => {
    const medians = columns.map(({ costs }) => formatMedian(costs.get(cost) ?? []));
    const ratio = formatRatio(older.costs.get(cost) ?? [], current.costs.get(cost) ?? []);
    return [cost, ...medians, ratio];
  });
  const head = ['', ...columns.map(({ kind }) => kind.name), 'ratio (95 % interval)'];
  print(['', ...alignColumns([head, ...rows])].join('\n'));
}

function formatMedian(values: readonly number[]): string {
  const median = medianOf(values);
  return median === undefined ? '–' : formatNumber(median) + formatRange(values);
}

function formatRatio(before: readonly number[], after: readonly number[]): string {
  if (after.length === 1) return (Number(after[0]) / Number(before[0])).toFixed(2);
  const { ratio, low, high } = compareCosts(before, after);
  return `${ratio.toFixed(2)} (${low.toFixed(2)} to ${high.toFixed(2)})`;
}

await runMain(main, 2);
