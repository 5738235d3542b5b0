/** A subscriber that starts on a large tree under load, at a Mosquitto with its default limits. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { createRequest } from '../../../node/client/session/create-request.ts';
import { Prng } from '../../../node/core/prng.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { describeChange, Mirror } from '../../helpers/mqtt/mirror.ts';
import { mosquittoSkipReason, readRetained } from '../../helpers/mqtt/mqtt.ts';
import { cleanUp, cleanups, startTestMosquitto } from '../../helpers/mqtt/mqtt-bridge.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const ZNODES = 50_000;
const BATCH = 500;
const DATA = 'x'.repeat(100);
const WAIT_MS = 300_000;

after(cleanUp);

test('a mirror of 50,000 znodes equals the tree', { skip: mosquittoSkipReason() }, async (t) => {
  const { url } = await startTestMosquitto('set_tcp_nodelay false');
  const config = [`picket.mqtt.url=${url}`, 'picket.mqtt.catchUp=true', ...STABLE_LEADER];
  const ensemble = await PicketEnsemble.start(3, { config });
  cleanups.push(() => ensemble.stop());
  const client = await connectClient(ensemble, [await awaitLeader(ensemble)]);
  cleanups.push(() => client.close());
  await client.create('/big', '');
  const paths = Array.from({ length: ZNODES }, (_, i) => `/big/${i}`);
  for (let from = 0; from < ZNODES; from += BATCH) {
    const batch = paths.slice(from, from + BATCH);
    await client.multi(batch.map((it) => createRequest(OpCode.create, it, DATA, {})));
    // Waiting for the bridge avoids a resync, which would distort the measurements.
    const topic = `picket/state${batch.at(-1)}`;
    await until(topic, WAIT_MS, async () => (await readRetained(url, topic)).size > 0);
  }

  const prng = new Prng(1);
  const written: string[] = [];
  const write = async (): Promise<string> => {
    const at = prng.below(paths.length);
    const path = paths[at] ?? '';
    if (prng.oneIn(2))
      return describeChange('changed', path, (await client.setData(path, `${at}`)).version);
    if (prng.oneIn(2)) {
      paths.splice(at, 1);
      await client.delete(path);
      return describeChange('deleted', path);
    }
    const created = `/big/new${written.length}`;
    paths.push(created);
    await client.create(created, DATA);
    return describeChange('created', created);
  };
  const writeWhile = async (phase: string, condition: (count: number) => boolean) => {
    const startMs = performance.now();
    const timesMs: number[] = [];
    while (condition(timesMs.length)) {
      const sentMs = performance.now();
      assert.ok(sentMs - startMs < WAIT_MS, `still ${phase}`);
      written.push(await write());
      timesMs.push(performance.now() - sentMs);
    }
    timesMs.sort((a, b) => a - b);
    const latency = [0.5, 0.99, 1].map((it) => timesMs[Math.ceil(it * timesMs.length) - 1]);
    t.diagnostic(
      `${phase}: ${Math.round(performance.now() - startMs)} ms, ${timesMs.length} writes, ` +
        `p50/p99/max ${latency.map((it) => it?.toFixed(1)).join('/')} ms`,
    );
  };
  await writeWhile('without a subscriber', (count) => count < 1000);
  const mirror = new Mirror(url, '/big');
  await writeWhile('loading', () => mirror.loads.length === 0);
  await writeWhile('following', (count) => count < 1000);
  await mirror.awaitEqual(client);
  assert.equal(mirror.loads.length, 1);
  assert.deepEqual(mirror.changes, written.slice(-Math.max(1000, mirror.changes.length)));
});
