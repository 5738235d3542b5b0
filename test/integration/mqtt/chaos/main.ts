/**
 * `npm run suite -- mqtt-chaos [--minutes N --seed S]`: writes and MQTT requests while the leader
 * is killed every few seconds and the broker is restarted every minute, or four times in a shorter
 * run. The seed fixes the workload and the faults, but not their timing.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Prng } from '../../../../node/core/prng.ts';
import { errorMessage } from '../../../../node/core/system-error.ts';
import { type ClientTree, readTree } from '../../../helpers/clients/client-tree.ts';
import { Mirror } from '../../../helpers/mqtt/mirror.ts';
import { mosquittoSkipReason, readRetained } from '../../../helpers/mqtt/mqtt.ts';
import { seedOfCommit } from '../../../helpers/runner/seeds.ts';
import { connectStringOf, hostPort, logsOf } from '../../../helpers/servers/ensemble.ts';
import { LeaderKiller } from '../../../helpers/servers/leader-killer.ts';
import { PicketEnsemble } from '../../../helpers/servers/picket.ts';
import { until } from '../../../helpers/system/processes.ts';
import { RESTARTS, RestartingBroker } from './broker.ts';
import { History, SESSION_TIMEOUT_MS } from './history.ts';
import { checkMirror, interrupt } from './mirrors.ts';
import { Requester } from './requester.ts';
import { retainedDifferences } from './retained.ts';
import { type Habits, Subscriber, TICK_MS } from './subscriber.ts';
import { Writer } from './writer.ts';

const KILL_INTERVAL_MS = 4000;
/** Longer than the bridge's longest reconnect backoff. */
const SETTLE_MS = 90_000;
const VOTERS = [1, 2, 3];
/** Never leads, so it is never killed and can keep the history. */
const OBSERVER = 4;
const ROOT = '/chaos';
const EPHEMERALS = `${ROOT}/ephemerals`;
const WRITER_ROOTS = [`${ROOT}/w1`, `${ROOT}/w2`, `${ROOT}/w3`];
const REQUESTER_ROOTS = [`${ROOT}/r1`, `${ROOT}/r2`];
/** Its transactions lie between the published ones, and must not look like gaps. */
const UNPUBLISHED = '/unpublished';
const HABITS: readonly Habits[] = [
  { name: 'steady', isPersistent: true },
  // Long enough for the broker's queue to overflow.
  { name: 'absent', isPersistent: true, absenceMs: 15_000 },
  { name: 'clean', isPersistent: false, absenceMs: 1000 },
  { name: 'lossy', isPersistent: true, lossRate: 100 },
];
const CONFIG = [
  `picket.mqtt.include=${ROOT}`,
  `picket.mqtt.writable=${REQUESTER_ROOTS.join(',')}`,
  'picket.mqtt.values=true',
  'picket.mqtt.catchUp=true',
  'picket.mqtt.replayBytesMax=524288',
  'picket.mqtt.writesPerMinute=1000000',
  `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
  'picket.clients.electionPatienceMs=30000',
];

function log(line: string): void {
  process.stdout.write(`${new Date().toISOString().slice(11, 23)} ${line}\n`);
}

async function run(
  ensemble: PicketEnsemble,
  broker: RestartingBroker,
  durationMs: number,
  seed: number,
): Promise<void> {
  const { url } = broker;
  const seeds = new Prng(seed);
  const prng = (): Prng => new Prng(seeds.next());
  const history = await History.start(hostPort(ensemble.server(OBSERVER)), ROOT);
  const { client } = history;
  await until(
    'a cursor',
    SETTLE_MS,
    async () => (await readRetained(url, 'picket/cursor')).size > 0,
  );
  const subscribers = await Promise.all(HABITS.map((it) => Subscriber.start(url, it, prng())));
  const awaitSubscribers = () =>
    until('the last change or a gap at every subscriber', SETTLE_MS, () =>
      subscribers.every((it) => it.isAtEnd(history)),
    );
  for (const path of [UNPUBLISHED, ROOT, EPHEMERALS, ...WRITER_ROOTS, ...REQUESTER_ROOTS]) {
    await client.create(path, '');
  }
  await awaitSubscribers();
  const mirrors = await Promise.all([
    Mirror.start(url, ROOT),
    Mirror.start(url, ROOT, { clientId: 'mirror', clean: false }),
    Mirror.start(url, EPHEMERALS, { protocolVersion: 5 }),
  ]);
  const servers = connectStringOf(ensemble, VOTERS);
  const writers = [...WRITER_ROOTS, UNPUBLISHED].map(
    (root) => new Writer(servers, root, EPHEMERALS, prng()),
  );
  const requesters = await Promise.all(
    REQUESTER_ROOTS.map((root, i) => Requester.start(url, root, i === 0 ? 4 : 5, prng())),
  );

  const stop = AbortSignal.timeout(durationMs);
  const killer = new LeaderKiller(ensemble, { intervalMs: KILL_INTERVAL_MS });
  const restarts = Math.max(RESTARTS.length, Math.round(durationMs / 60_000));
  await Promise.all([
    pause(durationMs).then(() => killer.stop()),
    broker.run(restarts, durationMs / restarts, prng(), (line) => {
      log(`${line}; ${killer.kills} leaders killed, ${history.changes.length} changes`);
    }),
    ...writers.map((it) => it.run(stop)),
    ...requesters.map((it) => it.run(stop, () => killer.kills)),
    ...subscribers.map((it) => it.run(stop)),
    ...mirrors.map((it) => interrupt(it, prng(), stop)),
  ]);

  log('the faults have ended');
  await client.sync(ROOT);
  await until('the sessions to expire', SETTLE_MS, async () => {
    return (await client.getChildren(EPHEMERALS)).length === 0;
  });
  // One subscriber loses the last event, which only the cursor can reveal.
  for (const it of subscribers) it.isDeaf = it.habits.lossRate !== undefined;
  await client.setData(ROOT, 'end');
  await awaitRetained(url, await readTree(client, ROOT));
  await awaitSubscribers();
  for (const it of mirrors) await it.awaitEqual(client);
  // Gives the rule time for a false report, and late requests time for a second effect.
  await pause(3 * TICK_MS);
  const tree = await readTree(client, ROOT);
  assert.deepEqual(await retainedDifferences(url, tree), []);
  log(`retained states and values equal the tree: ${tree.size} znodes`);

  for (const it of requesters) it.check(history);
  history.assertComplete(tree);
  const resyncs = resyncsOf(ensemble);
  const gaps = new Map(subscribers.map((it) => [it.habits.name, it.check(history, resyncs)]));
  for (const [name, counts] of gaps) log(`subscriber ${name}: ${JSON.stringify(counts)}`);
  const streams = new Set(subscribers.flatMap((it) => [...it.streams])).size;
  assert.ok(streams <= 1 + broker.counts.restarts, `${streams} streams`);
  const mirrorCounts = mirrors.map((it) => checkMirror(it, history));
  log(`mirrors: ${JSON.stringify(mirrorCounts)}`);

  const happened = {
    changes: history.changes.length,
    ...sumOf(writers.map((it) => it.counts)),
    ephemerals: history.changes.filter((it) => it.text.startsWith(`created ${EPHEMERALS}/`)).length,
    ...sumOf(requesters.map((it) => it.counts)),
    leadersKilled: killer.kills,
    brokerRestarts: broker.counts.restarts,
    restartsWithStore: broker.counts.restarts - broker.counts.withoutStore,
    restartsWithoutStore: broker.counts.withoutStore,
    resyncs: resyncs.length,
    repeatedEvents: sumOf([...gaps.values()]).repeats,
    replayedToMirrors: sumOf(mirrorCounts).replayed,
    gapsOfAbsent: gaps.get('absent')?.gaps,
    gapsOfClean: gaps.get('clean')?.gaps,
    gapsOfLossy: gaps.get('lossy')?.gaps,
  };
  log(JSON.stringify(happened));
  const untested = Object.entries(happened).filter(([, count]) => !count);
  assert.deepEqual(untested, [], 'the run proves too little; repeat it with more --minutes');
}

async function awaitRetained(url: string, tree: ClientTree): Promise<void> {
  let differences: string[] = [];
  await until('the retained messages to equal the tree', SETTLE_MS, async () => {
    differences = await retainedDifferences(url, tree);
    return differences.length === 0;
  }).catch((error) => assert.fail(`${errorMessage(error)}:\n${differences.join('\n')}`));
}

/** The zxid of each resync, according to the servers' logs. */
function resyncsOf(ensemble: PicketEnsemble): string[] {
  const lines = logsOf(ensemble, Number.POSITIVE_INFINITY);
  const matches = lines.matchAll(
    /"zxid":"(\w+)","msg":"MQTT bridge: republishing the whole tree"/g,
  );
  return Array.from(matches, ([, zxid = '']) => zxid);
}

function sumOf<Name extends string>(all: readonly Record<Name, number>[]): Record<Name, number> {
  const sums = {} as Record<Name, number>;
  for (const counts of all) {
    for (const name in counts) sums[name] = (sums[name] ?? 0) + counts[name];
  }
  return sums;
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: seedOfCommit() },
  },
});
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
const problem =
  (!(minutes >= 1 && minutes <= 12) && '--minutes must be a number from 1 to 12') ||
  (!Number.isInteger(seed) && '--seed must be a whole number') ||
  mosquittoSkipReason();
if (problem) {
  process.stderr.write(`${problem}\n`);
  process.exit(2);
}
const broker = await RestartingBroker.start();
const config = [`picket.mqtt.url=${broker.url}`, ...CONFIG];
const ensemble = await PicketEnsemble.start(OBSERVER, { observers: 1, config });
try {
  await run(ensemble, broker, Math.round(minutes * 60_000), seed);
  log(`seed ${seed} passed`);
} catch (error) {
  const file = path.join(fs.mkdtempSync(path.join(os.tmpdir(), 'picket-chaos-')), 'servers.log');
  fs.writeFileSync(file, logsOf(ensemble, Number.POSITIVE_INFINITY));
  log(`seed ${seed} failed: ${error instanceof Error ? error.stack : error}\nserver logs: ${file}`);
  process.exitCode = 1;
}
await Promise.all([ensemble.stop(), broker.stop()]);
// The clients would keep reconnecting.
process.exit();
