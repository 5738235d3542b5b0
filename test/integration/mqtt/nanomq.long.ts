/**
 * NanoMQ handles a connection's messages in parallel, so it can retain an older one. No package
 * registry has it: put `nanomq` on the PATH, or name the program in `PICKET_NANOMQ`.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import mqtt from 'mqtt';
import { FakeTree } from '../../helpers/mqtt/mqtt.ts';
import { cleanUp, cleanups, startBridge } from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const { PICKET_NANOMQ = 'nanomq' } = process.env;
const WAIT_MS = 120_000;
const PATHS = Array.from({ length: 1000 }, (_, i) => `/n${i}`);
const skip =
  spawnSync(PICKET_NANOMQ, ['--help']).error !== undefined &&
  'NanoMQ is missing: build version 0.25.3 of github.com/nanomq/nanomq, and set PICKET_NANOMQ';

after(cleanUp);

async function startNanoMq(): Promise<string> {
  const [port = 0] = await claimPorts(1);
  const file = path.join(tempDir(), 'nanomq.conf');
  const listener = `listeners.tcp { bind = "127.0.0.1:${port}" }`;
  fs.writeFileSync(file, `${listener}\nsystem { num_taskq_thread = 4, parallel = 16 }\n`);
  const program = new Program(PICKET_NANOMQ, ['start', '--conf', file]);
  cleanups.push(async () => void (await program.stop()));
  const url = `mqtt://127.0.0.1:${port}`;
  // Its output is buffered, so it cannot tell when it listens.
  const client = await until('NanoMQ to listen', WAIT_MS, () =>
    mqtt.connectAsync(url, { reconnectPeriod: 0 }, false).catch(() => undefined),
  );
  await client.endAsync(true);
  return url;
}

/** Reads the state and value of every znode, and returns the topics without this data. */
async function topicsWithout(url: string, data: string): Promise<string[]> {
  const client = await mqtt.connectAsync(url, { reconnectPeriod: 0 });
  const found = new Map<string, string>();
  client.on('message', (topic, payload) => {
    const text = String(payload);
    found.set(topic, topic.startsWith('picket/state') ? JSON.parse(text).data : text);
  });
  const topics = PATHS.flatMap((it) => [`picket/state${it}`, `picket/value${it}`]);
  for (const topic of topics) await client.subscribeAsync(topic);
  await until('all retained messages', WAIT_MS, () => found.size === topics.length);
  await client.endAsync(true);
  return topics.filter((topic) => found.get(topic) !== data);
}

test('five pipelined sets of each znode leave the last value retained', { skip }, async (t) => {
  const url = await startNanoMq();
  const tree = new FakeTree();
  for (const it of ['/', ...PATHS]) tree.create(it, 'first');
  const bridge = startBridge(url, tree, 1, { publishesValues: true, limits: { checkTickMs: 500 } });
  bridge.lead(tree.epoch, tree.zxid);
  for (let round = 1; round <= 3; round += 1) {
    await until('the check', WAIT_MS, () => bridge.report().retained?.state === 'verified');
    for (const it of PATHS) for (let i = 1; i <= 5; i += 1) tree.set(it, `${round}.${i}`);
    await until('the check', WAIT_MS, () => bridge.report().retained?.state === 'verified');
    t.diagnostic(`${bridge.report().retained?.repairs} repairs so far`);
    assert.deepEqual(await topicsWithout(url, `${round}.5`), []);
  }
});
