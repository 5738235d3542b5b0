/**
 * `npm run suite -- bench-mqtt`: the bridge's throughput beside a bare MQTT.js client, its delay,
 * and what it costs a write. Three servers with a bridge and three without take turns. One QoS 1
 * subscriber counts everything, so a message counts only once it has arrived. All of them share
 * the CPU, so as a control, the servers without a bridge also run beside a bare publisher.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { BRIDGE_LIMITS } from '../../node/server/mqtt/limits.ts';
import { startMosquitto } from '../helpers/mqtt/mqtt.ts';
import { awaitLeader } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';
import type { BareCommand, BareJob } from './bare-publisher.ts';
import { Subscriber } from './mqtt-subscriber.ts';
import { durations, Writer } from './mqtt-writer.ts';
import { cpuSeconds, residentMb } from './process-usage.ts';
import { describeMachine, medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { formatNumber, formatRange } from './table.ts';
import { DEFAULTS } from './zookeeper-kinds.ts';

const HELP = `usage: npm run suite -- bench-mqtt [options]
  --rounds N      (default 9)
  --seconds N     per measurement; a round has eight (default 2)
  --locks         turn lock topics on, to see what they cost other writes
  --cpu-prof DIR  write a CPU profile of each server with a bridge, which slows them down
Needs Mosquitto. PICKET_MOSQUITTO=conda selects the one from conda-forge.`;

const WARMUP_MS = 500;
/** Both ensembles get these writes first, so that V8 has compiled their code. */
const WARMUP_WRITES = 30_000;
const WARMUP_BATCH = 5;
const WAIT_MS = 60_000;
/** Changes written but not yet at the subscriber: enough to keep the bridge busy, and no more. */
const BACKLOG = 2048;
const RATES = [1000, 5000];
const SIDS = [1, 2, 3];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '9' },
    seconds: { type: 'string', default: '2' },
    locks: { type: 'boolean', default: false },
    'cpu-prof': { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
const samples = new Map<string, number[]>();
const cleanups: (() => unknown)[] = [];

async function startServers(config: readonly string[], nodeFlags: readonly string[] = []) {
  const ensemble = await PicketEnsemble.start(3, { ...DEFAULTS, wait: true, config, nodeFlags });
  cleanups.push(() => ensemble.stop());
  // A process writes its profile only when it exits by itself.
  cleanups.push(() => Promise.all(SIDS.map((sid) => ensemble.kill(sid, 'SIGTERM'))));
  const sid = await awaitLeader(ensemble);
  const writer = await Writer.open(ensemble.server(sid).clientPort);
  cleanups.push(() => writer.close());
  const pidsOf = (sids: number[]) => sids.flatMap((it) => ensemble.pid(it) ?? []);
  return { writer, leader: pidsOf([sid]), followers: pidsOf(SIDS.filter((it) => it !== sid)) };
}

async function startBareClient(job: BareJob) {
  const child = fork(path.join(import.meta.dirname, 'bare-publisher.js'));
  cleanups.push(() => child.kill());
  /** Resolves to the number of messages sent so far. */
  const ask = async (message: BareJob | BareCommand): Promise<number> => {
    child.send(message);
    return (await once(child, 'message', { signal: AbortSignal.timeout(WAIT_MS) }))[0];
  };
  await ask(job);
  return { ask, pids: [child.pid ?? 0] };
}

/** Calls `step` about every millisecond. After the warm-up, records the CPU time per unit. */
async function measure(
  step: (elapsedMs: number) => void,
  units: () => number,
  processes: Readonly<Record<string, readonly number[]>>,
  finish?: () => Promise<unknown>,
): Promise<{ first: number; perSecond: number }> {
  const startMs = performance.now();
  const runUntil = async (endMs: number): Promise<number> => {
    for (; performance.now() - startMs < endMs; await delay(1)) step(performance.now() - startMs);
    return performance.now();
  };
  const fromMs = await runUntil(WARMUP_MS);
  const first = units();
  const before = Object.values(processes).map(cpuSeconds);
  const toMs = await runUntil(WARMUP_MS + 1000 * parseCount('seconds'));
  const count = units() - first;
  await finish?.();
  for (const [i, [name, pids]] of Object.entries(processes).entries()) {
    record(name, (1e6 * (cpuSeconds(pids) - (before[i] ?? 0))) / count);
  }
  return { first, perSecond: (1000 * count) / (toMs - fromMs) };
}

async function main(): Promise<void> {
  const rounds = parseCount('rounds');
  parseCount('seconds');
  useScratchDirectory();
  // Without a queue limit, the broker drops nothing when the subscriber falls behind.
  const broker = await startMosquitto('max_queued_messages 0');
  if (broker === undefined) throw new Error('needs Mosquitto: npm run suite -- install mosquitto');
  cleanups.push(broker.stop);
  const subscriber = await Subscriber.start(broker.url);
  cleanups.push(() => subscriber.stop());
  const arrived = (): number => subscriber.arrivedAtMs.length;
  const profileDir = values['cpu-prof'];
  const flags = profileDir === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileDir}`];
  const keys = [
    `picket.mqtt.url=${broker.url}`,
    ...(values.locks ? ['picket.mqtt.locks=true'] : []),
  ];
  const bridged = await startServers(keys, flags);
  const plain = await startServers([]);
  const { writer } = bridged;
  const drain = () =>
    until('all replies and events', WAIT_MS, () => {
      if (subscriber.count('resyncs') > 1) throw new Error('the bridge fell behind and resynced');
      const isAnswered = [writer, plain.writer].every((it) => it.answeredAtMs.length === it.sent);
      return isAnswered && subscriber.count('settled') > 0 && arrived() === writer.sent;
    });
  await drain();
  // The delay paces the load, so that the warm-up has small batches like the measurement.
  for (; writer.sent < WARMUP_WRITES; await delay(1)) {
    const limit = arrived() + BACKLOG;
    const total = Math.min(writer.sent + WARMUP_BATCH, limit);
    for (const servers of [bridged, plain]) servers.writer.sendUpTo(total);
    if (total === limit) await drain();
  }
  await drain();
  const bare = await startBareClient({
    url: broker.url,
    messages: await subscriber.readRecorded(),
  });
  const stopBare = async (): Promise<void> => {
    const sent = await bare.ask('stop');
    await until("the bare client's messages", WAIT_MS, () => subscriber.count('bare') === sent);
  };
  const shared = (name: string) => ({
    [`${name}, broker`]: [broker.program.pid],
    [`${name}, subscriber`]: [process.pid],
  });
  const messages = () => subscriber.count('all');

  for (let round = 1; round <= rounds; round += 1) {
    process.stderr.write(`round ${round} of ${rounds}\n`);
    await bare.ask('start');
    const bareCpu = { 'bare, publisher': bare.pids, ...shared('bare') };
    record('bare', (await measure(() => {}, messages, bareCpu)).perSecond);
    await stopBare();

    const refill = (): void => {
      if (writer.sent - arrived() > BACKLOG / 2) return;
      writer.sendUpTo(arrived() + BACKLOG);
    };
    const serverCpu = { 'bridge, publisher': bridged.leader, followers: bridged.followers };
    const bridgeCpu = { ...serverCpu, ...shared('bridge') };
    record('bridge', (await measure(refill, messages, bridgeCpu)).perSecond);
    await drain();

    for (const rate of RATES) {
      const setups = { plain, bridged, control: plain };
      for (const [name, { writer, leader }] of Object.entries(setups)) {
        if (name === 'control') await bare.ask(2 * rate);
        const { sent: before, sentAtMs, answeredAtMs } = writer;
        const step = (elapsedMs: number): void => {
          const due = before + Math.floor((elapsedMs * rate) / 1000);
          // Slow down before the bridge would lose changes, which happens on a slow machine.
          const limit = name === 'bridged' ? arrived() + 4 * BACKLOG : due;
          writer.sendUpTo(Math.min(due, limit));
        };
        const cpu = { [`${name} CPU ${rate}`]: leader };
        const { first } = await measure(step, () => writer.sent, cpu, drain);
        if (name === 'control') await stopBare();
        const recordTimes = (what: string, startMs: number[], endMs: readonly number[]): void => {
          const times = durations(first, startMs, endMs);
          for (const percent of [50, 99])
            record(`${name} ${what} p${percent} ${rate}`, times.percentileMs(percent));
        };
        record(`${name} memory ${rate}`, residentMb(leader));
        recordTimes('write', sentAtMs, answeredAtMs);
        if (name === 'bridged') recordTimes('delay', answeredAtMs, subscriber.arrivedAtMs);
      }
    }
  }
  const version = /mosquitto version (\S+)/.exec(broker.program.output)?.[1];
  const method =
    `Medians and ranges of ${rounds} rounds of ${values.seconds} s. Mosquitto ${version}, ` +
    `MQTT 5, QoS 1, ${BRIDGE_LIMITS.inFlightMax} messages in flight, 100 bytes per write. ` +
    `${describeMachine()}.`;
  process.stdout.write([...formatTables(), '', method, ''].join('\n'));
}

function* formatTables(): Generator<string> {
  const atFullSpeed = (title: string, bare: string, bridge: string): string =>
    formatRow(title, [valuesOf(bare), valuesOf(bridge), ratiosOf(bridge, bare)]);
  const rule = '|---|--:|--:|--:|';
  yield* ['| At full speed | Bare MQTT.js | Bridge | Ratio |', rule];
  yield atFullSpeed('Messages per second', 'bare', 'bridge');
  const cpuRow = (title: string, name: string): string =>
    atFullSpeed(`CPU per message in µs, ${title}`, `bare, ${name}`, `bridge, ${name}`);
  yield cpuRow('client or leader', 'publisher');
  yield atFullSpeed('CPU per message in µs, both followers', '', 'followers');
  yield cpuRow('broker', 'broker');
  yield cpuRow('subscriber and writer', 'subscriber');
  for (const rate of RATES) {
    const names = (what: string) =>
      ['plain', 'control', 'bridged'].map((name) => `${name} ${what} ${rate}`);
    const row = (title: string, what: string) => formatRow(title, names(what).map(valuesOf));
    yield* ['', `| At ${formatNumber(rate)} writes/s | No bridge | Control | Bridge |`, rule];
    yield row('Median write latency in ms', 'write p50');
    const [base = '', ...others] = names('write p50');
    yield formatRow('Ratio to no bridge', [[], ...others.map((name) => ratiosOf(name, base))]);
    yield row('p99 write latency in ms', 'write p99');
    // The leader replies at the commit, which cannot be seen from outside in any other way.
    yield row('Median delay from reply to event in ms', 'delay p50');
    yield row('p99 delay from reply to event in ms', 'delay p99');
    yield row("The leader's CPU per write in µs", 'CPU');
    yield row("The leader's resident memory in MB", 'memory');
  }
}

function formatRow(title: string, columns: readonly (readonly number[])[]): string {
  const cells = columns.map((column) => {
    const median = medianOf(column);
    return median === undefined ? '' : formatNumber(median) + formatRange(column);
  });
  return `| ${[title, ...cells].join(' | ')} |`;
}

function valuesOf(name: string): number[] {
  return samples.get(name) ?? [];
}

/** One ratio for each round, because the machine's speed drifts. */
function ratiosOf(name: string, base: string): number[] {
  return valuesOf(base).map((value, round) => (valuesOf(name)[round] ?? Number.NaN) / value);
}

function record(name: string, value: number): void {
  samples.set(name, [...valuesOf(name), value]);
}

function parseCount(name: 'rounds' | 'seconds'): number {
  const value = Number(values[name]);
  if (!(value > 0)) throw new Error(`--${name} must be a number above 0, not '${values[name]}'`);
  return value;
}

try {
  if (values.help) process.stdout.write(`${HELP}\n`);
  else await main();
} catch (error) {
  process.stderr.write(`${errorMessage(error)}\n`);
  process.exitCode = 1;
} finally {
  for (const cleanup of cleanups.reverse()) await cleanup();
}
