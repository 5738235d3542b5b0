/**
 * `npm run suite -- bench-whole-board`: what a board costs with the features of `picket init --mqtt
 * --web-ui read`, beside the last release and ZooKeeper. The ensembles idle at the same time, and
 * then take turns under load. With `--check`, this is the suite `bench-regression`.
 */
import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import { roundRobin } from '../../node/tools/cli/bench/load-client.ts';
import { LAST_RELEASE } from '../helpers/apache/released.ts';
import { isZooKeeper39 } from '../helpers/apache/versions.ts';
import { notifySkipReason } from '../helpers/system/notify-socket.ts';
import { runCommand } from '../helpers/system/system-commands.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import {
  type BoardKind,
  picketBoards,
  type RunningBoards,
  zookeeperBoards,
} from './board-kinds.ts';
import { MEMORY_MIB } from './board-model.ts';
import { cgroupsMissing } from './cgroup.ts';
import { log, parsePositive, parseRounds, print, runMain } from './command-line.ts';
import { compareCosts, TOLERANCE } from './comparison.ts';
import type { MockBoard } from './mock-board.ts';
import { DATA, PATHS } from './mqtt-writer.ts';
import { PicketBuild } from './picket-build.ts';
import { anonymousMb, childCpuMs, proportionalMb } from './process-usage.ts';
import { describeMachine, medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { SERVERS, withServers } from './server-kind.ts';
import { alignColumns, formatNumber, formatRange } from './table.ts';
import { runChecked, withDriver } from './tests.ts';
import { zookeeper } from './zookeeper-kinds.ts';

const HELP = `usage: npm run suite -- bench-whole-board [options]
  --against COMMIT  or a released version (default: the last release)
  --check           exit with code 1 if a cost has risen; adds reads, single writes and wear,
                    and omits ZooKeeper
  --rounds N        at least 2 with --check (default 5)
  --idle N          seconds of measurement while idle (default 96: three periods of the
                    election's test connections)
  --settle N        seconds from the start to that measurement (default 75)
  --rest N          seconds from the writes to the last measurement of memory (default 60)
  --node FILE       the Node.js of both builds (default: the packaged one)
Needs root, Mosquitto, systemd-notify and ZooKeeper. Exits with code 2 if it cannot measure.`;

const WRITES = 40_000;
const WRITERS = 32;
const SAMPLE_MS = 100;
const MEMORY_SAMPLES = 5;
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
  restedPss: 'PSS after the writes and a rest (MB)',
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

interface Times {
  readonly settleMs: number;
  readonly idleMs: number;
  readonly restMs: number;
}

interface Contender extends BoardKind {
  /** One value per round, by the cost's title. */
  readonly costs: Map<string, number[]>;
}

/** A contender during a round. */
interface Boards extends BoardKind {
  readonly servers: RunningBoards;
  readonly connectString: string;
  pids(): number[];
  record(cost: string, value: number): void;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      against: { type: 'string', default: LAST_RELEASE.version },
      check: { type: 'boolean', default: false },
      rounds: { type: 'string', default: '5' },
      idle: { type: 'string', default: '96' },
      settle: { type: 'string', default: '75' },
      rest: { type: 'string', default: '60' },
      node: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(HELP);
  const rounds = parseRounds(values.rounds, values.check ? 2 : 1);
  const times: Times = {
    settleMs: 1000 * parsePositive('settle', values.settle),
    idleMs: 1000 * parsePositive('idle', values.idle),
    restMs: 1000 * parsePositive('rest', values.rest),
  };
  const problem =
    cgroupsMissing() ?? notifySkipReason() ?? (values.check ? undefined : zookeeperMissing());
  if (problem !== undefined) throw new Error(problem);
  useScratchDirectory();
  const build = await PicketBuild.current(values.node);
  const withCosts = (kind: BoardKind): Contender => ({ ...kind, costs: new Map() });
  const older = withCosts(picketBoards(values.against, build.atCommit(values.against)));
  const current = withCosts(picketBoards('this checkout', build));
  const others = values.check
    ? []
    : [
        withCosts(await zookeeperBoards('ZooKeeper', false)),
        withCosts(await zookeeperBoards('with TLS, AdminServer', true)),
      ];
  for (let round = 1, failures = 0; round <= rounds; ) {
    log(`round ${round} of ${rounds}`);
    const builds = round % 2 === 1 ? [older, current] : [current, older];
    const contenders = [...builds, ...others];
    try {
      await measureRound(contenders, times, values.check);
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
}

function zookeeperMissing(): string | undefined {
  return isZooKeeper39 ? zookeeper.skipReason() : 'needs ZooKeeper 3.9: unset PICKET_ZOOKEEPER';
}

async function measureRound(
  contenders: readonly Contender[],
  times: Times,
  hasWorkloads: boolean,
): Promise<void> {
  for (const board of contenders.flatMap(({ boards }) => boards)) board.reset();
  const settledAtMs = performance.now() + times.settleMs;
  const launches = contenders.map(({ launch }) => launch);
  await withServers(launches, async (running) => {
    const all = contenders.map(({ costs, ...kind }, index): Boards => {
      const servers = running[index] as RunningBoards;
      return {
        ...kind,
        servers,
        connectString: servers.ensemble.connectString,
        pids: () => kind.boards.flatMap(({ group }) => group.pids),
        record: (cost, value) => costs.set(cost, [...(costs.get(cost) ?? []), value]),
      };
    });
    await delay(Math.max(0, settledAtMs - performance.now()));
    await Promise.all(all.map((boards) => measureIdle(boards, times.idleMs)));
    // An ensemble rests while the next ones write.
    const rests: Promise<void>[] = [];
    try {
      for (const boards of all) {
        await measureWrites(boards);
        rests.push(measureRest(boards, times.restMs));
      }
    } finally {
      await Promise.all(rests);
    }
    for (const boards of all) if (boards.picket) measureCommands(boards, boards.picket);
    if (hasWorkloads) for (const boards of all) await measureWorkloads(boards);
    if (hasWorkloads) for (const boards of all) await measureWear(boards);
    await Promise.all(running.map((servers) => servers.verify()));
  });
}

async function measureIdle({ boards, pids, record }: Boards, idleMs: number): Promise<void> {
  const startMs = performance.now();
  const readCpuMs = startBoardCpuMeter(boards);
  await delay(idleMs);
  record(COSTS.idleCpu, (readCpuMs() * 1000) / (performance.now() - startMs));
  record(COSTS.idlePss, await samplePerBoard(() => proportionalMb(pids())));
  record(COSTS.idleAnonymous, await samplePerBoard(() => anonymousMb(pids())));
  record(COSTS.processes, await samplePerBoard(() => pids().length));
}

async function measureRest({ pids, record }: Boards, restMs: number): Promise<void> {
  await delay(restMs);
  record(COSTS.restedPss, await samplePerBoard(() => proportionalMb(pids())));
}

async function measureWrites({ connectString, boards, pids, record }: Boards): Promise<void> {
  // One session per server, so that it does not matter which one leads.
  const clients = connectString.split(',').map((it) => new ZooKeeperClient({ connectString: it }));
  let peakMb = 0;
  const sampler = setInterval(() => {
    peakMb = Math.max(peakMb, anonymousMb(pids()));
  }, SAMPLE_MS);
  try {
    await Promise.all(clients.map((client) => client.connect()));
    await Promise.all(['/bench', ...PATHS].map((znode) => clients[0]?.create(znode, DATA)));
    const readCpuMs = startBoardCpuMeter(boards);
    const write = async (writer: number): Promise<void> => {
      for (let i = writer; i < WRITES; i += WRITERS)
        await roundRobin(clients, writer).setData(roundRobin(PATHS, i), DATA);
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
    record(COSTS.writeCpu, (readCpuMs() * 1000) / WRITES);
    record(COSTS.peak, peakMb / SERVERS);
    record(COSTS.loadedPss, await samplePerBoard(() => proportionalMb(pids())));
  } finally {
    clearInterval(sampler);
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function measureWorkloads({ servers, boards, record }: Boards): Promise<void> {
  const context = { servers, durationMs: WORKLOAD_MS, warmupMs: 0 };
  for (const [cost, work] of Object.entries(WORKLOADS)) {
    await withDriver(context, { ...work, rate: null }, async (driver) => {
      const readCpuMs = startBoardCpuMeter(boards);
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

function measureCommands({ connectString, record }: Boards, command: readonly string[]): void {
  // A board has no extra certificates, and reading them would slow down every start.
  const picket = ['-u', 'NODE_EXTRA_CA_CERTS', ...command];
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
function startBoardCpuMeter(boards: readonly MockBoard[]): () => number {
  const read = (): number => boards.reduce((sum, { group }) => sum + group.cpuMs, 0) / SERVERS;
  const beforeMs = read();
  return () => read() - beforeMs;
}

/** The median of a few samples, so that a short-lived child does not count. */
async function samplePerBoard(read: () => number): Promise<number> {
  const samples = [read()];
  while (samples.length < MEMORY_SAMPLES) samples.push(await delay(SAMPLE_MS).then(read));
  return Number(medianOf(samples)) / SERVERS;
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
    const [before = [], after = []] = [older, current].map(({ costs }) => costs.get(cost));
    return [cost, ...medians, ...formatRatios(before, after)];
  });
  const ratios = ['ratio of medians (range)', '95 % interval'];
  const head = ['', ...columns.map(({ name }) => name), ...ratios];
  print(['', ...alignColumns([head, ...rows])].join('\n'));
}

function formatMedian(values: readonly number[]): string {
  const median = medianOf(values);
  return median === undefined ? '–' : formatNumber(median) + formatRange(values);
}

/** The range and the interval come from the ratios within each round. */
function formatRatios(before: readonly number[], after: readonly number[]): string[] {
  const ratio = (Number(medianOf(after)) / Number(medianOf(before))).toFixed(3);
  if (after.length === 1) return [ratio, '–'];
  const ratios = after.map((value, round) => value / Number(before[round]));
  const span = (from: number, to: number): string => `${from.toFixed(2)}–${to.toFixed(2)}`;
  const { low, high } = compareCosts(before, after);
  return [`${ratio} (${span(Math.min(...ratios), Math.max(...ratios))})`, span(low, high)];
}

await runMain(main, 2);
