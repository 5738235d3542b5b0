/**
 * Scenarios for the TypeScript client's operations beyond the six basic ones. They run on one
 * server, both on Picket (integration) and on Apache ZooKeeper (interop).
 */
import assert from 'node:assert/strict';
import { type Dial, dialTcp } from '../../../node/client/session/transport.ts';
import type { WatchEvent } from '../../../node/client/session/watch-registry.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { until } from '../system/processes.ts';

const WAIT_MS = 30_000;

/** A fresh standalone server. */
export interface StandaloneServer {
  readonly connectString: string;
  /** Defaults to TCP. */
  readonly dial?: Dial;
  kill(sid: number): Promise<void>;
  restart(sid: number): Promise<void>;
}

/** Records watch events as `type path`. */
class EventRecorder {
  readonly events: string[] = [];
  readonly watcher = ({ type, path }: WatchEvent): void => {
    this.events.push(`${type} ${path}`);
  };

  /** Waits for exactly these events and consumes them. */
  async expect(...expected: string[]): Promise<void> {
    const { events } = this;
    await until(`${expected.length} events`, WAIT_MS, () => events.length >= expected.length);
    assert.deepEqual(events.splice(0), expected);
  }
}

async function open({ connectString, dial = dialTcp }: StandaloneServer): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({ connectString, dial, sessionTimeoutMs: 10_000 });
  await client.connect();
  return client;
}

export async function checkExtendedReads(server: StandaloneServer): Promise<void> {
  const root = await open(server);
  await root.create('/app', 'top');
  const client = await open({ ...server, connectString: `${server.connectString}/app` });
  try {
    await client.create('/a', 'one');
    await client.create('/a/e', 'mine', { flags: CreateMode.ephemeral });
    await client.create('/f', 'mine', { flags: CreateMode.ephemeral });
    assert.equal(await client.getAllChildrenNumber('/'), 3);
    assert.equal(await client.getAllChildrenNumber('/a/e'), 0);
    await assert.rejects(client.getAllChildrenNumber('/none'), { name: 'NoNode', path: '/none' });
    assert.deepEqual((await client.getEphemerals()).sort(), ['/a/e', '/f']);
    assert.deepEqual(await client.getEphemerals('/a'), ['/a/e']);
    assert.deepEqual(await root.getEphemerals(), []);
    const ip = { scheme: 'ip', id: '127.0.0.1' };
    assert.deepEqual(await client.whoAmI(), [ip]);
    await client.addAuth('digest', 'u:secret');
    const ids = (await client.whoAmI()).map(({ scheme, id }) => `${scheme}:${id}`);
    assert.deepEqual(ids.sort(), ['digest:u', 'ip:127.0.0.1']);
    const results = await client.multiRead([
      { type: OpCode.getData, path: '/a' },
      { type: OpCode.getChildren, path: '/none' },
      { type: OpCode.getChildren, path: '/a' },
    ]);
    assert.deepEqual(
      results.map((each) => ({ ...each, stat: undefined })),
      [
        { type: OpCode.getData, data: Buffer.from('one'), stat: undefined },
        { type: OpCode.error, err: -101, stat: undefined },
        { type: OpCode.getChildren, children: ['e'], stat: undefined },
      ],
    );
    await assert.rejects(client.multiRead([{ type: OpCode.getData, path: 'a' }]), {
      name: 'BadArguments',
    });
    // A chroot does not apply to the config znode.
    assert.deepEqual(await client.getConfig(), await root.getData('/zookeeper/config'));
    await assert.rejects(client.reconfig({ leavingServers: '3' }), { name: 'ReconfigDisabled' });
  } finally {
    await client.close();
    await root.close();
  }
}

/** Each watch uses its own path: ZooKeeper 3.8 keeps one mode per path and connection. */
export async function checkPersistentWatches(server: StandaloneServer): Promise<void> {
  const client = await open(server);
  const other = await open(server);
  const [persistent, recursive] = [new EventRecorder(), new EventRecorder()];
  try {
    for (const path of ['/p', '/r', '/o']) await client.create(path, '');
    await client.addWatch('/p', 'persistent', persistent.watcher);
    await client.addWatch('/r', 'recursive', recursive.watcher);
    await modifyZnodes(other, 'first');
    await persistent.expect('NodeDataChanged /p', 'NodeChildrenChanged /p');
    await recursive.expect(
      'NodeDataChanged /r',
      'NodeCreated /r/first',
      'NodeDataChanged /r/first',
    );
    await server.kill(1);
    await server.restart(1);
    // Wait for a response, which confirms that the watches have been restored.
    await client.getData('/p');
    await modifyZnodes(other, 'second');
    await persistent.expect('NodeDataChanged /p', 'NodeChildrenChanged /p');
    await recursive.expect(
      'NodeDataChanged /r',
      'NodeCreated /r/second',
      'NodeDataChanged /r/second',
    );
    await checkRemovals(client, persistent, recursive);
  } finally {
    await client.close();
    await other.close();
  }
}

async function modifyZnodes(client: ZooKeeperClient, name: string): Promise<void> {
  for (const path of ['/p', '/r']) {
    await client.setData(path, name);
    await client.create(`${path}/${name}`, '');
    await client.setData(`${path}/${name}`, name);
  }
}

async function checkRemovals(
  client: ZooKeeperClient,
  persistent: EventRecorder,
  recursive: EventRecorder,
): Promise<void> {
  const once = new EventRecorder();
  await client.getData('/o', once.watcher);
  assert.deepEqual(
    [await client.checkWatches('/o', 'data'), await client.checkWatches('/o', 'children')],
    [true, false],
  );
  await assert.rejects(client.removeWatches('/o', 'children'), { name: 'NoWatcher' });
  await assert.rejects(client.removeWatches('/o', 'any', { watcher: () => undefined }), {
    name: 'NoWatcher',
  });
  await client.removeWatches('/o', 'data', { watcher: once.watcher });
  await once.expect('DataWatchRemoved /o');
  await client.getChildren('/o', once.watcher);
  await client.removeWatches('/o');
  await once.expect('ChildWatchRemoved /o');
  await client.removeWatches('/p');
  await persistent.expect('PersistentWatchRemoved /p');
  await client.removeWatches('/r', 'any', { watcher: recursive.watcher });
  await recursive.expect('PersistentWatchRemoved /r');
  assert.deepEqual(
    [await client.checkWatches('/p'), await client.checkWatches('/o')],
    [false, false],
  );
  await modifyZnodes(client, 'third');
  await client.sync('/');
  assert.deepEqual([...persistent.events, ...recursive.events, ...once.events], []);
}
