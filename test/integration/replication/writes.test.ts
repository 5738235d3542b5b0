/**
 * Eight clients write while the leader is killed three times. Every acknowledged write exists
 * exactly once on every server, and the trees have equal digests. PICKET_WRITES sets the number of
 * writes; `npm run suite -- durability` uses 100,000.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertEqualTrees,
  computeTreeDigest,
  connectClient,
} from '../../helpers/clients/client-tree.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { hasShippedTimeouts } from '../../helpers/servers/timeouts.ts';
import { until } from '../../helpers/system/processes.ts';

const WRITES_DEFAULT = 200;
const CLIENTS = 8;
const KILLS = 3;
const WAIT_MS = 300_000;

function parseWriteCount(): number {
  const { PICKET_WRITES: text = String(WRITES_DEFAULT) } = process.env;
  const count = Number(text);
  assert.ok(Number.isSafeInteger(count) && count >= 100, `PICKET_WRITES=${text}: a number >= 100`);
  return count;
}

const writes = parseWriteCount();

test(`${writes} writes by ${CLIENTS} clients survive ${KILLS} leader kills`, async (context) => {
  // Only the writers survive a lost connection, so a stalled server must not cause one.
  const config = ['maxSessionTimeout=30000'];
  const limits = hasShippedTimeouts ? {} : { syncLimit: 60 };
  const ensemble = await PicketEnsemble.start(3, { ...limits, config });
  context.after(() => ensemble.stop());
  const first = await connectClient(ensemble, [1, 2, 3]);
  await first.create(LOAD, '');
  await first.close();
  const writers = Array.from(
    { length: CLIENTS },
    (_, i) => new Writer(String(i), ensemble.connectString),
  );
  await Promise.all(writers.map((writer) => writer.start()));

  const startMs = performance.now();
  const acknowledged = (): number => writers.reduce((sum, writer) => sum + writer.acknowledged, 0);
  const runs = Promise.all(writers.map((writer) => writer.run(() => acknowledged() < writes)));
  runs.catch(() => undefined);
  for (let kill = 1; kill <= KILLS; kill += 1) {
    const target = Math.floor((writes * kill) / (KILLS + 1));
    await Promise.race([until(`${target} writes`, WAIT_MS, () => acknowledged() >= target), runs]);
    const leader = await awaitLeader(ensemble);
    await ensemble.kill(leader);
    await awaitLeader(ensemble, leader);
    await ensemble.restart(leader);
  }
  await runs;
  const seconds = (performance.now() - startMs) / 1000;
  await Promise.all(writers.map((writer) => writer.client.close()));

  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAllApplied(tree);
  assert.ok(acknowledged() >= writes, logsOf(ensemble));
  const recovered = writers.reduce((sum, writer) => sum + writer.recovered, 0);
  const gapMs = Math.max(...writers.map((writer) => writer.longestGapMs));
  context.diagnostic(
    `${acknowledged()} acknowledged in ${seconds.toFixed(1)} s ` +
      `(${Math.round(acknowledged() / seconds)}/s), ` +
      `${recovered} found committed after a lost reply, ` +
      `longest pause of a client ${Math.round(gapMs)} ms, ${tree.size} znodes, ` +
      `digest ${computeTreeDigest(tree).toString(16)} on every server`,
  );
});
