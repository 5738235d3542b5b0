/** Catch-up requests and `picket-zk/mqtt`, with real servers and Mosquitto. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { connectAsync } from 'mqtt';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ANYONE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { followTree } from '../../../node/server/mqtt/subscriber/mqtt.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { fileOf, killAll, startAll, writeTo } from '../../helpers/commands/recover-command.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { Mirror } from '../../helpers/mqtt/mirror.ts';
import { mosquittoSkipReason, readRetained } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  awaitRetained,
  BridgedServer,
  cleanUp,
  cleanups,
  listen,
  startTestMosquitto,
  withoutMqtt5,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const KEY = 'picket.mqtt.catchUp=true';
const SIDS = [1, 2, 3];
const skip = mosquittoSkipReason();

/** Creates znodes, waits until they are published, and resolves to the expected changes. */
async function create(client: ZooKeeperClient, url: string, prefix: string, count: number) {
  const paths = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  await Promise.all(paths.map((it) => client.create(it, it)));
  await awaitCursor(url, (await client.getData(`${prefix}${count - 1}`)).stat.mzxid);
  return paths.map((it) => `created ${it}`);
}

describe('a subscriber of three servers', { skip }, () => {
  let url: string;
  let ensemble: PicketEnsemble;
  let client: ZooKeeperClient;
  let mirror: Mirror;

  async function connectTo(sids: number[]): Promise<void> {
    await ensemble.awaitServing(sids);
    client?.detach();
    client = await connectClient(ensemble, sids);
  }

  /** Nothing is written afterwards, so no later event reveals the gap. */
  async function assertGapIsFilled(it: Mirror, write: () => Promise<string[]>): Promise<void> {
    await it.client.endAsync();
    const expected = [...it.changes, ...(await write())];
    const { replayed } = it;
    it.client.reconnect();
    await it.awaitEqual(client);
    assert.deepEqual([it.loads.length, it.changes], [1, expected]);
    assert.ok(it.replayed > replayed);
  }

  async function assertReloads(name: string, fault: () => Promise<void>): Promise<void> {
    const loads = mirror.loads.length;
    await fault();
    await mirror.awaitEqual(client);
    assert.ok(mirror.loads[loads]?.reload, 'the reload is reported with its reason');
    await client.create(`/home/${name}`, '');
    await mirror.awaitEqual(client);
    assert.equal(mirror.changes.at(-1), `created /home/${name}`);
  }

  before(async () => {
    ({ url } = await startTestMosquitto('max_queued_messages 100'));
    const config = [`picket.mqtt.url=${url}`, KEY, ...STABLE_LEADER];
    ensemble = await PicketEnsemble.start(3, { config });
    cleanups.push(async () => {
      client?.detach();
      await ensemble.stop();
    });
    for (const sid of SIDS) await awaitRetained(url, `picket/peer/${sid}/state`, /lead|follow/);
    await connectTo(SIDS);
    await client.create('/home', '');
    await create(client, url, '/home/old', 200);
    mirror = await Mirror.start(url, '/home');
  });
  after(cleanUp);

  test("gets more znodes than the broker's queue holds, and then the changes", async () => {
    const [first] = mirror.loads;
    assert.deepEqual([first?.reload, first?.versions.size], [undefined, 201]);
    await client.create('/homeless', '');
    await client.setData('/home/old0', Uint8Array.of(0, 255));
    await client.delete('/home/old1');
    await mirror.awaitEqual(client);
    assert.deepEqual(mirror.changes, ['changed /home/old0 1', 'deleted /home/old1']);
  });

  test('shares its client with another, which is silent from the moment it closes', async () => {
    const [paths, unsubscribed]: [string[], string[]] = [[], []];
    mirror.client.on('packetsend', (packet) => {
      if (packet.cmd === 'unsubscribe') unsubscribed.push(...packet.unsubscriptions);
    });
    const other = followTree(mirror.client, {
      onChange: ({ path }) => {
        paths.push(path);
        other.close();
      },
    });
    await mirror.until('its state', () => other.znodes.has('/homeless'));
    await assertGapIsFilled(mirror, () => create(client, url, '/home/shared', 5));
    await mirror.until('it to unsubscribe', () => unsubscribed.length > 0);
    assert.deepEqual(paths, ['/home/shared0']);
    assert.match(unsubscribed.join(), /^picket\/catchup\/reply\/[^,]+$/);
  });

  test('fills the gap after a disconnect', async () => {
    await assertGapIsFilled(mirror, () => create(client, url, '/home/away', 20));
  });

  test("fills the gap after its persistent session's queue has overflowed", async () => {
    const persistent = await Mirror.start(url, '/home', { clientId: 'kept', clean: false });
    await assertGapIsFilled(persistent, () => create(client, url, '/home/flood', 200));
    await persistent.stop();
    await mirror.awaitEqual(client);
  });

  test("fills the gap from a new leader's buffer", async () => {
    const leader = await awaitLeader(ensemble);
    await assertGapIsFilled(mirror, async () => {
      const earlier = await create(client, url, '/home/before', 20);
      await ensemble.kill(leader);
      await connectTo([await awaitLeader(ensemble, leader)]);
      return [...earlier, ...(await create(client, url, '/home/after', 20))];
    });
    await ensemble.restart(leader);
  });

  test('reloads after a blackout has emptied every buffer', () =>
    assertReloads('blackout', async () => {
      await mirror.client.endAsync();
      await client.delete('/home/old2');
      // A restart commits the journal's last transactions again, which puts them in the buffer.
      for (const name of ['first', 'last']) await writeTo(ensemble, SIDS, `/home/${name}`);
      await killAll(ensemble, SIDS);
      await startAll(ensemble, SIDS);
      await connectTo(SIDS);
      mirror.client.reconnect();
    }));

  test('reloads after picket recover has lost a change that it saw', () =>
    assertReloads('recovered', async () => {
      await writeTo(ensemble, SIDS, '/home/kept');
      await ensemble.kill(1);
      await writeTo(ensemble, [2, 3], '/home/lost');
      await mirror.until('the change', () => mirror.tree.znodes.has('/home/lost'));
      await killAll(ensemble, [2, 3]);
      await picketOutput(['recover', fileOf(ensemble, 1), '--off', 'server.2,server.3', '--yes']);
      await startAll(ensemble, [1]);
      await connectTo([1]);
      assert.equal(await client.exists('/home/lost'), null);
    }));

  test('reloads after picket restore has undone a change that it saw', () =>
    assertReloads('restored', async () => {
      const args = [fileOf(ensemble, 1, 'tree.backup'), '--config', fileOf(ensemble, 1)];
      await picketOutput(['backup', ...args, '--allow-same-disk']);
      await client.delete('/home/kept');
      await mirror.awaitEqual(client);
      await ensemble.kill(1, 'SIGTERM');
      await picketOutput(['restore', ...args, '--yes']);
      await startAll(ensemble, [1]);
      await connectTo([1]);
      assert.ok(await client.exists('/home/kept'));
    }));
});

describe('catch-up requests at Mosquitto', { skip }, () => {
  afterEach(cleanUp);

  test('need their key, which enables nothing else, and write nothing', async () => {
    const { url, program } = await startTestMosquitto('log_type information', 'log_type subscribe');
    const filters = () =>
      new Set(program.output.match(/picket\/(catchup\/request|request|set)\S+/g));
    const server = new BridgedServer();
    const client = await server.start(url);
    const mirror = new Mirror(url, '/a0');
    await create(client, url, '/a', 1);
    await client.close();
    assert.deepEqual([filters(), mirror.loads], [new Set(), []]);

    await (await server.start(url, KEY)).close();
    await mirror.until('the state', () => mirror.loads.length > 0);
    const { dataDir } = server.home;
    const stored = async () => ({
      zxid: (await serverReport(server.port))?.zxid,
      log: server.process?.output,
      files: fs
        .readdirSync(dataDir, { recursive: true })
        .map((name) => fs.statSync(`${dataDir}/${name}`, { throwIfNoEntry: false })?.mtimeMs),
    });
    // A server that has just started also writes for other reasons.
    await until('requests without a write', 60_000, async () => {
      const earlier = await stored();
      const { client: other, tree } = await Mirror.start(url, '/');
      const replies = await listen(url, 'picket/catchup/reply/c');
      other.publish(
        'picket/catchup/request/c',
        JSON.stringify({ op: 'events', after: tree.position }),
      );
      await replies.until('the reply', () => replies.received.length > 0);
      return isDeepStrictEqual(await stored(), earlier);
    });
    assert.deepEqual(filters(), new Set(['picket/catchup/request/+']));
    assert.equal((await readRetained(url, 'picket/catchup/#')).size, 0);
  });

  test("lose none of a quiet znode's changes to a burst, or to large values", async () => {
    const { url } = await startTestMosquitto();
    const client = await new BridgedServer().start(url, KEY);
    for (const path of ['/yard', '/yard/door', '/yard/camera']) await client.create(path, '');
    const mirror = await Mirror.start(url, '/yard/door');
    const plain = await listen(url, 'picket/event/yard/door');
    const expected: string[] = [];
    const zxids: number[] = [];
    const open = async (): Promise<void> => {
      const { version, mzxid } = await client.setData('/yard/door', 'open');
      expected.push(`changed /yard/door ${version}`);
      zxids.push(mzxid);
    };
    const frame = { type: OpCode.setData, path: '/yard/camera', data: null, version: -1 } as const;
    for (let i = 0; i < 80; i += 1) {
      await Promise.all([open(), client.multi(Array.from({ length: 500 }, () => frame))]);
    }
    await mirror.awaitEqual(client);
    await mirror.client.endAsync();
    for (let i = 0; i < 10; i += 1) await open();
    for (let i = 0; i < 10; i += 1) await client.setData('/yard/camera', 'x'.repeat(900_000));
    mirror.client.reconnect();
    await mirror.awaitEqual(client);
    assert.deepEqual([mirror.loads.length, mirror.changes], [1, expected]);
    await plain.until('the last event', () => plain.zxids().includes(zxids.at(-1) ?? 0));
    // Delivery is at least once.
    assert.deepEqual([...new Set(plain.zxids())], zxids);
  });

  test('tell a loop what an ACL or picket.mqtt.publish hides and reveals', async () => {
    const { url } = await startTestMosquitto();
    const server = new BridgedServer();
    const client = await server.start(url, KEY);
    await client.create('/door', '1234');
    const mirror = await Mirror.start(url, '/door');
    const got: unknown[] = [];
    void (async () => {
      for await (const it of mirror.tree.changes()) got.push([it.difference, it.data]);
    })();
    const assertNext = async (...expected: unknown[]): Promise<void> => {
      await mirror.until('a change', () => got.length > 0);
      assert.deepEqual(got.splice(0), [expected]);
    };
    await assertNext('initial', '1234');
    await client.setAcl('/door', [{ perms: Perms.admin, id: ANYONE }]);
    await assertNext('acl', null);
    client.detach();
    (await server.start(url, KEY, 'picket.mqtt.publish=all')).detach();
    await assertNext('otherStream', '1234');
    await server.start(url, KEY);
    await assertNext('otherStream', null);
  });

  test('pass a broker that discards large messages, with a lower pageBytes', async () => {
    const { url } = await withoutMqtt5(await startTestMosquitto('message_size_limit 8000'));
    const client = await new BridgedServer().start(url, KEY, 'picket.mqtt.topic=lab/zk');
    await Promise.all(Array.from({ length: 100 }, (_, i) => client.create(`/${i}`, '')));
    const subscriber = await connectAsync(url);
    cleanups.push(() => subscriber.endAsync(true));
    const { znodes } = followTree(subscriber, { topic: 'lab/zk', pageBytes: 8000 });
    await until('the state', 60_000, () => znodes.size === 101);
  });

  for (const [limit, protocolVersion] of [
    ['max_packet_size', 5],
    ['max_packet_size', 4],
    ['message_size_limit', 5],
  ] as const) {
    test(`fit a ${limit} with MQTT ${protocolVersion === 5 ? 5 : '3.1.1'}`, async () => {
      const broker = await startTestMosquitto(`${limit} 8000`);
      const { url } = protocolVersion === 5 ? broker : await withoutMqtt5(broker);
      const client = await new BridgedServer().start(url, KEY);
      await client.create('/home', '');
      await create(client, url, '/home/old', 100);
      const mirror = await Mirror.start(broker.url, '/home', { protocolVersion });
      await mirror.client.endAsync();
      const expected = await create(client, url, '/home/new', 100);
      await client.create('/home/large', 'x'.repeat(9000));
      mirror.client.reconnect();
      await mirror.until('the last change', () => mirror.tree.znodes.has('/home/large'));
      assert.deepEqual(mirror.changes, [...expected, 'created /home/large']);
      assert.equal(mirror.tree.znodes.get('/home/large')?.dataOmitted, true);
      await client.delete('/home/large');
      await mirror.awaitEqual(client);
    });
  }
});
