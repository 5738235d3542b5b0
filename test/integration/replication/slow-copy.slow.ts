/** A follower whose disk stalls while it stores the leader's snapshot. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Disk } from '../../../node/storage/log/disk.ts';
import { snapshotDirectoryOf } from '../../../node/storage/log/layout.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { LocalEnsemble, LocalServer } from '../../helpers/servers/local-ensemble.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;

async function stallCopy(t: TestContext) {
  const ensemble = await LocalEnsemble.start(3, { config: [...STABLE_LEADER, 'tickTime=6000'] });
  const [absent] = ensemble.followers;
  assert.ok(absent);
  await absent.stop();
  const follower = new LocalServer(absent.sid, absent.configText);
  const connectString = `127.0.0.1:${ensemble.leader.clientPort}`;
  const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: WAIT_MS });
  const stalled: (() => void)[] = [];
  const resume = (): void => stalled.pop()?.();
  t.after(async () => {
    resume();
    await client.close();
    await Promise.all([follower.stop(), ensemble.stop()]);
  });
  await client.connect();
  const write = async (megabytes: number): Promise<void> => {
    for (let i = 0; i < megabytes; i += 1) await client.setData('/', Buffer.alloc(1_000_000));
  };
  await write(5);

  const directory = snapshotDirectoryOf(follower.runtime.config);
  const open = OsDisk.prototype.open.bind(new OsDisk());
  const stall: Disk['open'] = (file, mode, done) => {
    if (!file.startsWith(directory) || !file.includes('.snap')) return open(file, mode, done);
    mock.restore();
    open(file, mode, (...result) => stalled.push(() => done(...result)));
  };
  const { mock } = t.mock.method(OsDisk.prototype, 'open', stall);
  const steps = t.mock.method(follower.runtime, 'step').mock;
  const hasInput = (type: Input['type']) => steps.calls.some((it) => it.arguments[0].type === type);
  await follower.start();
  await until('the copy', WAIT_MS, () => stalled.length > 0);
  return { ensemble, follower, client, directory, write, resume, hasInput };
}

test('a follower stops reading when its buffer is full, and still needs only one copy', async (t) => {
  const { ensemble, follower, write, resume, hasInput } = await stallCopy(t);
  await write(35);
  await until('the pause', WAIT_MS, () => hasInput('linkPaused'));
  resume();
  const { lastZxid } = ensemble.leader.runtime.replica.tree;
  await until('all writes', WAIT_MS, () => follower.runtime.replica.tree.lastZxid >= lastZxid);
  assert.ok(hasInput('snapshotProgress'));
  assert.equal(ensemble.leader.log.count(/with SNAP/), 1);
});

test('a copy ends with the link to its leader', async (t) => {
  const { ensemble, follower, client, directory, resume, hasInput } = await stallCopy(t);
  await client.close();
  for (const server of [...ensemble.followers, ensemble.leader]) await server.stop();
  await until('the lost link', WAIT_MS, () => follower.runtime.peer.leaderSid === -1);
  resume();
  await until('no file', WAIT_MS, () => !fs.readdirSync(directory).join().includes('.snap'));
  assert.equal(hasInput('snapshotProgress'), false);
});
