/**
 * `npm run suite -- bench-client-failover [--rounds N]`: how long the library and Curator take to
 * leave a server that falls silent. Both use that server at the same time, with equal session
 * timeouts. Prints a Markdown table.
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { importLibrary } from '../helpers/clients/package-exports.ts';
import { SteeringProxy } from '../helpers/clients/steering-proxy.ts';
import { softwareMissing } from '../helpers/interop/software.ts';
import { awaitLeader, connectStringOf } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';
import { startCurator } from '../interop/clients/curator.ts';
import { medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { formatNumber, formatRange, toMarkdown } from './table.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '5' } } });
const ROUNDS = Number(values.rounds);
if (!Number.isInteger(ROUNDS) || ROUNDS < 1) throw new Error('--rounds must be a positive integer');
const SESSION_TIMEOUT_MS = 10_000;
const PATH = '/failover';
const WAIT_MS = 60_000;
const SETTLE_MS = 1500;

/** In milliseconds, for the library and for Curator. */
type Pair = readonly [ours: number, theirs: number];

const missing = softwareMissing(['curator']);
if (missing !== undefined) throw new Error(missing);
useScratchDirectory();
const { connect } = await importLibrary();
const ensemble = await PicketEnsemble.start(3, { tickTimeMs: 2000, nodeFlags: [] });
try {
  const rows = [['Time after the server falls silent', '`picket-zk`', 'Curator', 'Ratio']];
  for (const role of ['a follower', 'the leader']) {
    const results = [];
    for (let round = 0; round < ROUNDS; round += 1) results.push(await measure(role, round));
    const [reads, watches] = [results.map((it) => it.read), results.map((it) => it.watch)];
    rows.push(toRow(`Pending read, on ${role}`, reads));
    rows.push(toRow(`Idle watcher, on ${role}`, watches));
  }
  process.stdout.write(`${toMarkdown(rows)}\n`);
} finally {
  await ensemble.stop();
}

async function measure(role: string, round: number): Promise<{ read: Pair; watch: Pair }> {
  const leader = await awaitLeader(ensemble);
  const victim = role === 'the leader' ? leader : (leader % 3) + 1;
  const writer = await connect(connectStringOf(ensemble, [(victim % 3) + 1]));
  await writer.node(PATH).set('old');
  const proxy = await SteeringProxy.listen(ensemble);
  const open = () => connect(proxy.connectString, { sessionTimeoutMs: SESSION_TIMEOUT_MS });
  const [reader, watcher] = [await open(), await open()];
  const args = [proxy.connectString, PATH, `${SESSION_TIMEOUT_MS}`];
  const curator = await startCurator('SilentServer', args);
  try {
    await curator.waitFor(/^value old$/m);
    const entries = watcher.node(PATH).watch();
    await until('four sessions', WAIT_MS, () => proxy.sessionIds.length === 4);
    const { sessionIds } = proxy;
    await proxy.steer(sessionIds, victim);
    // The rounds cover the longer ping interval, which is a third of the session timeout.
    await delay(SETTLE_MS + (SESSION_TIMEOUT_MS / 3) * (round / ROUNDS));
    await ensemble.kill(victim, 'SIGSTOP');
    const startMs = performance.now();
    const timed = (work: Promise<unknown>) => work.then(() => performance.now() - startMs);
    const awaitChange = async (): Promise<void> => {
      for await (const entry of entries) if (entry?.value === 'new') return;
    };
    curator.write('\n');
    const [ourRead, theirRead, ourWatch, theirWatch] = await Promise.all([
      timed(reader.get(PATH)),
      timed(until('the read', WAIT_MS, () => /^read$/m.test(curator.output))),
      timed(awaitChange()),
      timed(until('the change', WAIT_MS, () => /^value new$/m.test(curator.output))),
      writer.set(PATH, 'new'),
    ]);
    for (const { sessionId } of [reader, watcher])
      assert.ok(sessionIds.includes(BigInt(sessionId ?? 0)), 'a session expired');
    return { read: [ourRead, theirRead], watch: [ourWatch, theirWatch] };
  } finally {
    await ensemble.kill(victim, 'SIGCONT');
    await Promise.all([curator.stop(), ...[reader, watcher, writer].map((it) => it.close())]);
    proxy.close();
    await ensemble.awaitServing();
  }
}

function toRow(title: string, pairs: readonly Pair[]): string[] {
  const cell = (figures: readonly number[], unit: string): string =>
    `${formatNumber(medianOf(figures) ?? 0)}${unit}${formatRange(figures)}`;
  const times = [0, 1].map((client) => pairs.map((pair) => pair[client] ?? 0));
  const ratios = pairs.map(([ours, theirs]) => ours / theirs);
  return [title, ...times.map((it) => cell(it, ' ms')), cell(ratios, '')];
}
