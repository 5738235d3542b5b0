/**
 * Every method and state of node-zookeeper-client, the most common Node.js client. Uses two
 * clients, on different servers if possible, and also kills a client's server.
 */
import assert from 'node:assert/strict';
import { ACL, CreateMode, Event, Exception, Id, Permission } from 'node-zookeeper-client';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { interopTestOnEach } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import { closeAllNodeClients, decodeZxid, NodeClient } from './node-client.ts';

interopTestOnEach('node-zookeeper-client', [], async (ensemble) => {
  try {
    await testAllMethods(ensemble.connectString);
    // Skip the kill test on ZooKeeper. A starting server fails to close a connection made before
    // its tree is loaded (an NPE in NIOServerCnxn.close of 3.8.0), and this client then hangs.
    if (!(ensemble instanceof ApacheEnsemble)) await testKilledServer(ensemble);
  } finally {
    closeAllNodeClients();
  }
});

async function testAllMethods(hosts: string): Promise<void> {
  const members = hosts.split(',');
  const one = await NodeClient.connect(members[0] ?? '');
  const last = members.at(-1) ?? '';
  const two = await NodeClient.connect(last);
  await testZnodes(one, two);
  await testWatches(one, two);
  await testTransactions(one);
  await testAccessControl(one, two, last);
  await testChroot(last, two);
  await testSessions(hosts, one);
  await one.close();
  await two.close();
}

const data = (text: string): Buffer => Buffer.from(text);

async function testZnodes(one: NodeClient, two: NodeClient): Promise<void> {
  assert.equal(await one.mkdirp('/n/a/b'), '/n/a/b');
  assert.equal(await one.mkdirp('/n/a/b'), '/n/a/b');
  assert.equal(await one.create('/n/x', data('ünïcode'), CreateMode.PERSISTENT), '/n/x');
  await assertFails(Exception.NODE_EXISTS, one.create('/n/x'));
  await assertFails(Exception.NO_NODE, one.create('/n/none/x'));
  const sequential = CreateMode.PERSISTENT_SEQUENTIAL;
  assert.equal(await one.create('/n/s-', data(''), sequential), '/n/s-0000000002');
  const ephemeral = await one.create('/n/e-', data('e'), CreateMode.EPHEMERAL_SEQUENTIAL);
  assert.equal(ephemeral, '/n/e-0000000003');
  await assertFails(Exception.NO_CHILDREN_FOR_EPHEMERALS, one.create(`${ephemeral}/x`));
  const owner = (await one.exists(ephemeral))?.ephemeralOwner;
  assert.deepEqual(owner, one.client.getSessionId());

  // The client has no sync, so wait until the second server has the znode.
  await two.awaitZnode(ephemeral);
  const [text, stat] = await two.getData('/n/x');
  assert.equal(text?.toString(), 'ünïcode');
  assert.deepEqual([stat.version, stat.dataLength], [0, text?.length]);
  assert.equal(decodeZxid(stat.czxid), decodeZxid(stat.mzxid));
  assert.equal((await one.setData('/n/x', data('2'), 0)).version, 1);
  await assertFails(Exception.BAD_VERSION, one.setData('/n/x', data('3'), 0));
  await assertFails(Exception.BAD_VERSION, one.remove('/n/x', 0));
  const large = Buffer.alloc(1_000_000, 'x');
  await one.create('/n/large', large, CreateMode.PERSISTENT);
  assert.deepEqual((await one.getData('/n/large'))[0], large);
  const [children, parent] = await one.getChildren('/n');
  assert.deepEqual(children.sort(), ['a', 'e-0000000003', 'large', 's-0000000002', 'x']);
  assert.deepEqual([parent.numChildren, parent.cversion], [5, 5]);
  assert.deepEqual(await one.listSubTreeBFS('/n/a'), ['/n/a', '/n/a/b']);
  assert.equal(await one.exists('/n/none'), null);
  await assertFails(Exception.NOT_EMPTY, one.remove('/n/a'));
  await assertFails(Exception.NO_NODE, one.remove('/n/none'));
  // Remove /n/a first: the client's removeRecursive handles only one level of children.
  await one.removeRecursive('/n/a');
  await one.removeRecursive('/n');
  assert.equal(await one.exists('/n'), null);
}

async function testWatches(one: NodeClient, two: NodeClient): Promise<void> {
  const events: string[] = [];
  const onEvent = (event: Event): void => {
    events.push(`${event.getType()} ${event.getPath()}`);
  };
  const expected: string[] = [];
  const expectEvent = async (type: number, path: string): Promise<void> => {
    expected.push(`${type} ${path}`);
    await until(`event ${type} of ${path}`, 60_000, () => events.length >= expected.length);
    assert.deepEqual(events, expected);
  };
  assert.equal(await one.exists('/w', onEvent), null);
  await two.create('/w');
  await expectEvent(Event.NODE_CREATED, '/w');
  await one.getData('/w', onEvent);
  await two.setData('/w', data('1'));
  await expectEvent(Event.NODE_DATA_CHANGED, '/w');
  await one.getChildren('/w', onEvent);
  await two.create('/w/c');
  await expectEvent(Event.NODE_CHILDREN_CHANGED, '/w');
  await one.exists('/w/c', onEvent);
  await two.remove('/w/c');
  await expectEvent(Event.NODE_DELETED, '/w/c');
  await two.remove('/w');
}

async function testTransactions(one: NodeClient): Promise<void> {
  const results = await one.commit((t) =>
    t
      .create('/t', data('t'))
      .create('/t/s-', data(''), CreateMode.EPHEMERAL_SEQUENTIAL)
      .setData('/t', data('tt'), 0)
      .check('/t', 1)
      .remove('/t/s-0000000000'),
  );
  assert.equal(results.length, 5);
  assert.equal((await one.getData('/t'))[0]?.toString(), 'tt');
  await assertFails(
    Exception.BAD_VERSION,
    one.commit((t) => t.create('/t/x', data('')).check('/t', 7).remove('/t')),
  );
  assert.equal(await one.exists('/t/x'), null);
  await one.remove('/t', 1);
}

async function testAccessControl(one: NodeClient, two: NodeClient, hosts: string): Promise<void> {
  one.client.addAuthInfo('digest', data('user:secret'));
  await one.create('/private', data('p'), ACL.CREATOR_ALL_ACL);
  const [acls] = await one.getACL('/private');
  assert.deepEqual(
    acls.map(({ id }) => [id.scheme, id.id.slice(0, 5)]),
    [['digest', 'user:']],
  );
  // Wait for replication with a later, open znode: whether `exists` on /private requires READ
  // depends on the ZooKeeper version.
  await one.create('/behind');
  await two.awaitZnode('/behind');
  await assertFails(Exception.NO_AUTH, two.getData('/private'));
  await assertFails(Exception.NO_AUTH, two.setData('/private', data('')));
  const anyone = new ACL(Permission.READ, new Id('world', 'anyone'));
  await assertFails(Exception.BAD_VERSION, one.setACL('/private', [anyone], 7));
  assert.equal((await one.setACL('/private', [anyone], 0)).aversion, 1);
  await assertFails(Exception.NO_AUTH, one.setData('/private', data('')));
  await assertFails(Exception.INVALID_ACL, two.create('/bad', ACL.CREATOR_ALL_ACL));
  await one.remove('/private');
  await one.remove('/behind');

  const refused = await NodeClient.connect(hosts);
  refused.client.addAuthInfo('nosuch', data('x'));
  await refused.awaitState('AUTH_FAILED');
  await refused.awaitState('DISCONNECTED');
}

async function testChroot(hosts: string, plain: NodeClient): Promise<void> {
  await plain.create('/jail');
  const chrootClient = await NodeClient.connect(`${hosts}/jail`);
  assert.equal(await chrootClient.create('/a'), '/a');
  const events: string[] = [];
  await chrootClient.getChildren('/', (event) => events.push(event.getPath()));
  await plain.create('/jail/b');
  await until('the event', 60_000, () => events.length > 0);
  assert.deepEqual(events, ['/']);
  assert.deepEqual((await chrootClient.getChildren('/'))[0].sort(), ['a', 'b']);
  await chrootClient.close();
  await plain.removeRecursive('/jail');
}

/** Resuming a closed session with its id and password reports it as expired. */
async function testSessions(hosts: string, one: NodeClient): Promise<void> {
  const owner = await NodeClient.connect(hosts);
  await owner.create('/owned', data(''), CreateMode.EPHEMERAL);
  const options = {
    sessionId: owner.client.getSessionId(),
    sessionPassword: owner.client.getSessionPassword(),
  };
  assert.equal(owner.client.getSessionTimeout(), 8_000);
  await owner.close();
  await until(
    'the ephemeral to be deleted',
    60_000,
    async () => (await one.exists('/owned')) === null,
  );
  const resumed = NodeClient.start(hosts, options);
  await resumed.awaitState('EXPIRED');
}

/** The server that the client picked at random. Killing any other might not disconnect it. */
async function findConnectedSid(ensemble: Ensemble, session: Buffer): Promise<number> {
  const id = `sid=0x${session.readBigInt64BE().toString(16)},`;
  for (const { sid, clientPort } of ensemble.servers) {
    if ((await fourLetter(clientPort, 'cons')).includes(id)) return sid;
  }
  throw new Error(`no server has a connection with ${id}`);
}

/** The session, its ephemeral and its watch survive the loss of the client's server. */
async function testKilledServer(ensemble: Ensemble): Promise<void> {
  const client = await NodeClient.connect(ensemble.connectString);
  const session = client.client.getSessionId();
  const connectedSid = await findConnectedSid(ensemble, session);
  await client.create('/mine', data('before'), CreateMode.EPHEMERAL);
  const events: string[] = [];
  await client.getData('/mine', (event) => events.push(event.getName()));
  await ensemble.kill(connectedSid, 'SIGKILL');
  await client.awaitState('DISCONNECTED');
  if (ensemble.servers.length === 1) await ensemble.restart(connectedSid);
  await client.awaitState('SYNC_CONNECTED');
  assert.deepEqual(client.client.getSessionId(), session);
  await until('a write on another server', 60_000, async () => {
    try {
      return (await client.setData('/mine', data('after'))).version > 0;
    } catch (error) {
      if (error instanceof Exception && error.getCode() === Exception.CONNECTION_LOSS) return false;
      throw error;
    }
  });
  await until('the event', 60_000, () => events.length > 0);
  assert.deepEqual(events, ['NODE_DATA_CHANGED']);
  assert.deepEqual((await client.exists('/mine'))?.ephemeralOwner, session);
  await client.close();
}

async function assertFails(code: number, promise: Promise<unknown>): Promise<void> {
  await assert.rejects(
    promise,
    (error) => error instanceof Exception && error.getCode() === code,
    `expected error ${code}`,
  );
}
