/** How a client learns the members of a reconfigured ensemble, with servers that the test plays. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import {
  formatHostPort,
  parseConnectString,
} from '../../../../node/client/session/connect-string.ts';
import { ServerList } from '../../../../node/client/session/server-list.ts';
import { type Dial, dialTcp } from '../../../../node/client/session/transport.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { writeGetDataReply, writeIntReply } from '../../../../node/common/jute/replies.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { CONFIG_PATH } from '../../../../node/core/tree/special-znodes.ts';
import { statOf } from '../../../../node/core/tree/table/znode.ts';
import { type FakeConnection, FakeZooKeeper } from '../../../helpers/clients/fake-zookeeper.ts';
import { ScriptedServer } from '../../../helpers/clients/scripted-server.ts';
import { until } from '../../../helpers/system/processes.ts';

const DATA_CHANGED = 3;

/** An empty line stands for an id that is not a member. */
function configOf(lines: readonly string[], version = '100000005'): string {
  return `${lines.map((line, i) => `server.${i + 1}=${line}\n`).join('')}version=${version}`;
}

/** The order after the first server of the connect string has sent each text in turn. */
function orderAfter(servers: string, texts: readonly string[], isSecure = false): string[] {
  const { hosts } = parseConnectString(servers);
  const source = hosts[0] ?? assert.fail();
  const list = new ServerList(hosts, isSecure);
  for (const text of texts) list.updateMembers(text, source);
  return list.ordered(source).map(formatHostPort);
}

describe('the server list', () => {
  it('finds the client address of each kind of line', () => {
    const cases = [
      ['b:1:2:participant;0.0.0.0:7', 'b:7'],
      ['b:1:2:observer;[0:0:0:0:0:0:0:0]:7', 'b:7'],
      ['b:1:2;c:7', 'c:7'],
      ['[fd00::1]:1:2;7', '[fd00::1]:7'],
      ['b:1:2|c:1:2:participant;7', 'b:7'],
      ['b:1:2', 'b:99'],
      ['b:1:2;127.0.0.1:7'],
      ['0.0.0.0:1:2;7'],
      ['b/c:1:2;7'],
      ['b:1'],
    ];
    for (const [line = '', ...learned] of cases) {
      assert.deepEqual(orderAfter('a:99', [configOf([line])]), ['a:99', ...learned], line);
    }
  });

  it('takes the TLS port from the connect string, unless the listed port is the one in use', () => {
    const text = configOf(['a:1:2;127.0.0.1:7', 'b:1:2;8']);
    assert.deepEqual(orderAfter('a:99', [text], true), ['a:99', 'b:99']);
    assert.deepEqual(orderAfter('a:7', [text], true), ['a:7', 'b:8']);
    assert.deepEqual(orderAfter('a:99', [configOf(['b:1:2;8;c:9'])], true), ['a:99', 'c:9']);
  });

  it('learns nothing before the first reconfiguration, and forgets after a restore', () => {
    for (const version of ['0', '100000000']) {
      const texts = [configOf(['b:1:2;7']), configOf(['c:1:2;7'], version)];
      assert.deepEqual(orderAfter('a:7', texts), ['a:7']);
    }
  });

  it('puts a removed server last if the members are reachable, and never drops it', () => {
    const texts = [
      configOf(['a:1:2;7'], '0'),
      configOf(['', 'b:1:2;7']),
      configOf(['', 'c:1:2;7']),
    ];
    assert.deepEqual(orderAfter('a:7', texts), ['c:7', 'a:7']);
    assert.deepEqual(orderAfter('nat:1,nat:2', texts), ['nat:2', 'nat:1', 'c:7']);
  });

  it('puts named servers first, including the current one and those that were added again', () => {
    const all = configOf(['a:1:2;7', 'b:1:2;7', 'c:1:2;7']);
    const withoutB = configOf(['a:1:2;7', '', 'c:1:2;7']);
    assert.deepEqual(orderAfter('a:7,B:7', [all]), ['B:7', 'a:7', 'c:7']);
    assert.deepEqual(orderAfter('a:7,b:7', [all, withoutB]), ['a:7', 'c:7', 'b:7']);
    assert.deepEqual(orderAfter('a:7,b:7', [all, withoutB, all]), ['b:7', 'a:7', 'c:7']);
  });
});

describe('a client with a server list', { timeout: 30_000 }, () => {
  async function start(t: TestContext) {
    const server = await FakeZooKeeper.start();
    const connectString = `${server.address}/app`;
    const serverList = new ServerList(parseConnectString(connectString).hosts, false);
    const events: unknown[] = [];
    const client = new ZooKeeperClient({
      connectString,
      serverList,
      onWatch: (event) => events.push(event),
    });
    t.after(() => Promise.all([client.detach(), server.stop()]));
    const connected = client.connect();
    const connection = await server.connection();
    connection.accept(30_000);
    await connected;
    return { client, connection, events, server, serverList };
  }

  async function answerRead(
    connection: FakeConnection,
    text: string | number,
    watch = true,
  ): Promise<void> {
    const { xid, request } = await connection.next();
    assert.deepEqual(request, { type: OpCode.getData, path: CONFIG_PATH, watch });
    if (typeof text === 'number') return connection.reply(xid, text);
    const stat = statOf(new DataTree().get(CONFIG_PATH) ?? assert.fail());
    connection.send((writer) => writeGetDataReply(writer, xid, 1, Buffer.from(text), stat));
  }

  it('moves to a new member with its session, and shows no event for that', async (t) => {
    const { client, connection, events, server } = await start(t);
    const newcomer = await FakeZooKeeper.start();
    t.after(() => newcomer.stop());
    const watching = client.addWatch('/', 'recursive', true);
    const { xid } = await connection.next();
    connection.send((writer) => writeIntReply(writer, xid, 1, 0));
    await answerRead(connection, configOf([`h:1:2;${server.address}`], '0'));
    await watching;
    connection.event(DATA_CHANGED, CONFIG_PATH);
    await answerRead(connection, configOf(['', `h:1:2;${newcomer.address}`]));
    const deleted = client.delete('/a');
    connection.reply((await connection.next()).xid);
    await deleted;
    connection.drop();
    const next = await newcomer.connection();
    assert.equal((await next.awaitConnectRequest()).session.toBigInt(), client.sessionId);
    next.accept(30_000);
    // A restored watch would fire for the application's watchers too.
    assert.doesNotMatch(JSON.stringify((await next.next()).request), /config/);
    await answerRead(next, ErrorCode.noAuth);
    assert.deepEqual(events, []);
  });

  it('does not retry a named server whose silence has ended the connection', async (t) => {
    const [server, env] = [await FakeZooKeeper.start(), new ScriptedServer()];
    const serverList = new ServerList(parseConnectString(server.address).hosts, false);
    const dialed: number[] = [];
    const dial: Dial = (address) => (dialed.push(address.port) > 1 ? env.dial : dialTcp)(address);
    const client = new ZooKeeperClient({ connectString: server.address, serverList, env, dial });
    t.after(() => Promise.all([client.detach(), server.stop()]));
    const ready = Promise.all([client.connect(), client.getConfig()]);
    await env.advance(0);
    const connection = await server.connection();
    connection.accept(30_000);
    const text = configOf([`h:1:2;${server.address}`, 'b:1:2;7']);
    await answerRead(connection, text, false);
    await answerRead(connection, text);
    await ready;
    await until('the members', 20_000, () => serverList.hasMembers);
    await env.advance(20_000);
    assert.deepEqual(dialed.slice(1), [7]);
  });

  it('reads nothing before a late login, and probes members of unknown reachability', async (t) => {
    const { client, connection, serverList } = await start(t);
    const member = net.createServer((socket) => socket.on('error', () => undefined).end('Mode'));
    await new Promise<void>((resolve) => member.listen(0, '127.0.0.1', resolve));
    t.after(() => member.close());
    const { port } = member.address() as net.AddressInfo;
    client.addAuth('digest', 'a:b').catch(() => undefined);
    assert.equal((await connection.next()).xid, Xid.auth);
    connection.reply(Xid.ping);
    await answerRead(connection, configOf([`127.0.0.1:1:2;${port}`]));
    await until('the probe', 20_000, () => serverList.hasMembers && !serverList.unconfirmed.length);
  });

  it('watches again after the application has removed its own watch on the znode', async (t) => {
    const server = await FakeZooKeeper.start();
    const serverList = new ServerList(parseConnectString(server.address).hosts, false);
    const client = new ZooKeeperClient({ connectString: server.address, serverList });
    t.after(() => Promise.all([client.detach(), server.stop()]));
    const ready = Promise.all([client.connect(), client.getConfig(true)]);
    const connection = await server.connection();
    connection.accept(30_000);
    await answerRead(connection, '');
    await answerRead(connection, '');
    await ready;
    const removed = client.removeWatches(CONFIG_PATH);
    connection.reply((await connection.next()).xid);
    await removed;
    await answerRead(connection, '');
  });
});
