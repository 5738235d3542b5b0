/** What the library's repeated calls and retries cost, over minutes of virtual time. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Connection } from '../../../node/client/library/connection.ts';
import { TlsError, ZooKeeperError } from '../../../node/client/session/client-error.ts';
import type { Dial } from '../../../node/client/session/transport.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

const FAULT_MS = 400_000;
/** One attempt a second would be ten times as many. */
const ATTEMPTS_MAX = 40;

function lastZxid({ leader }: Stage): number {
  return leader.peer?.replica.tree.lastZxid ?? assert.fail();
}

test('a free lock costs two transactions by default, and its parent goes in the end', () => {
  const boards = new Boards(1);
  const board = boards.ensemble.board(1);
  const source = { file: 'zoo.cfg', readText: () => undefined, hostNames: [] };
  const { containers } = loadConfig('dataDir=/data\nclientPort=2181', source).config;
  board.config = { ...board.config, containers };
  return Stage.run(async (stage) => {
    const [zk] = await stage.connect(board);
    await zk.lock('/free', () => undefined);
    for (const pauseMs of [1000, 2000, 5000, 25_000]) {
      const before = lastZxid(stage);
      await stage.advance(pauseMs);
      await zk.lock('/free', () => undefined);
      assert.equal(lastZxid(stage) - before, 2, `after ${pauseMs} ms`);
    }
    await zk.create('/ttl', '', { ttlMs: 500 });
    await stage.advance(2000);
    assert.equal(await zk.stat('/ttl'), null);
    await stage.advance(30_000);
    assert.equal(await zk.stat('/free'), null);
  }, boards);
});

test('with an explicit check interval, an empty container goes at the next check', () =>
  Stage.run(
    async (stage) => {
      const [zk] = await stage.connect(stage.leader);
      await zk.lock('/free', () => undefined);
      await stage.advance(1500);
      assert.equal(await zk.stat('/free'), null);
    },
    new Boards(1, ['znode.container.checkIntervalMs=1000']),
  ));

test('a refused registration backs off, and returns when it can', (t) =>
  Stage.run(async (stage) => {
    const onError = t.mock.fn();
    const [zk] = await stage.connect(stage.leader, { onError });
    await zk.create('/group');
    const { path } = await zk.join('/group', 'me');
    const allow = (perms: string) =>
      zk.setAcl('/group', [{ scheme: 'world', id: 'anyone', perms }]);
    for (const [faultMs, recoveryMs] of [
      [FAULT_MS, FAULT_MS / 4],
      [2500, 1000],
    ] as const) {
      await allow('drwa');
      const before = lastZxid(stage);
      await zk.delete(path);
      await stage.advance(faultMs);
      assert.ok(lastZxid(stage) - before < ATTEMPTS_MAX, `${lastZxid(stage) - before} writes`);
      await allow('cdrwa');
      await stage.advance(recoveryMs);
      assert.notEqual(await zk.stat(path), null);
    }
    const errors = onError.mock.callCount();
    assert.ok(errors > 0 && errors < ATTEMPTS_MAX, `${errors} errors`);
  }, new Boards(1)));

test('a cache whose reads fail backs off, and recovers', (t) =>
  Stage.run(async (stage) => {
    const onError = t.mock.fn();
    const [zk] = await stage.connect(stage.leader, { onError });
    const cache = await zk.cache('/value');
    for (const [faultMs, recoveryMs] of [
      [FAULT_MS, FAULT_MS / 4],
      [2500, 1000],
    ] as const) {
      const refuse = () => Promise.reject(new ZooKeeperError(ErrorCode.throttledOp));
      const reads = t.mock.method(ZooKeeperClient.prototype, 'getData', refuse);
      await zk.delete('/value');
      await zk.create('/value', `${faultMs}`);
      await stage.advance(faultMs);
      reads.mock.restore();
      await stage.advance(recoveryMs);
      assert.equal(cache.get('/value')?.text(), `${faultMs}`);
    }
    const errors = onError.mock.callCount();
    assert.ok(errors > 0 && errors < ATTEMPTS_MAX, `${errors} errors`);
  }, new Boards(1)));

test('a client backs off from failing TLS handshakes, but not from a server that is down', () =>
  Stage.run(async (stage) => {
    const [, machine] = await stage.connect(stage.leader);
    let failure: Error | undefined;
    let attempts = 0;
    const dial: Dial = (address) => {
      if (failure === undefined) return machine.dial(address);
      attempts += 1;
      const transport = Object.assign(new EventEmitter(), { write() {}, destroy() {} });
      machine.after(1, () => transport.emit('error', failure) && transport.emit('close'));
      return transport;
    };
    const options = { onError: () => undefined };
    const connection = await Connection.open(stage.leader.host.address, options, dial, machine);
    const recoveryMsAfter = async (error: Error, faultMs: number): Promise<number> => {
      [failure, attempts] = [error, 0];
      connection.session.client.reconnect();
      await stage.advance(faultMs);
      failure = undefined;
      const deadline = connection.deadline({ timeoutMs: faultMs });
      return await stage.measure(connection.read('/', deadline, (it) => it.sync('/')));
    };
    assert.ok((await recoveryMsAfter(new TlsError('expired'), FAULT_MS)) < 61_000);
    // The session's last ten seconds have no backoff.
    assert.ok(attempts < ATTEMPTS_MAX + 20, `${attempts} handshakes`);
    assert.ok((await recoveryMsAfter(new Error('ECONNREFUSED'), 60_000)) < 2500);
  }, new Boards(1)));

test('a client whose new sessions never get a reply backs off', () =>
  Stage.run(async (stage) => {
    const [, machine] = await stage.connect(stage.leader);
    let isDeaf = true;
    const dial: Dial = (address) => {
      const transport = machine.dial(address);
      return isDeaf ? { ...transport, once: transport.once.bind(transport), on() {} } : transport;
    };
    const before = lastZxid(stage);
    const options = { timeoutMs: 2 * FAULT_MS };
    const opened = Connection.open(stage.leader.host.address, options, dial, machine);
    await stage.advance(FAULT_MS);
    // Each session is opened and expires.
    assert.ok(lastZxid(stage) - before < 2 * ATTEMPTS_MAX, `${lastZxid(stage) - before} writes`);
    isDeaf = false;
    assert.ok((await stage.measure(opened)) < 65_000);
  }, new Boards(1)));
