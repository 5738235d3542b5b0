/** What the library, and the client below it, do when requests, connections or sessions fail. */
import assert from 'node:assert/strict';
import { connect } from '../../../../node/client/library/index.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { pathOf } from '../../../helpers/clients/client-link.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { run } from '../../../helpers/system/processes.ts';
import { type Cases, eventually, expire, fails, next, whileCutOff } from './library-bench.ts';

const LIBRARY_URL = new URL('../../../../node/client/library/index.js', import.meta.url);

export const CONNECTION_CASES: Cases = {
  async 'repeats reads in their order, before later calls'({ openLinked }) {
    const [zk, link] = await openLinked();
    link.silence();
    const calls: Promise<unknown>[] = [
      // Its failure passes through the most promises, so it returns to the queue last.
      zk.contenders('/1'),
      zk.getMany(['/2']),
      zk.stat('/3'),
      zk.get('/4'),
    ];
    await whileCutOff(zk, link, () => calls.push(zk.create('/5'), zk.get('/6')));
    await Promise.all(calls);
    const names = link.requests.map((request) => pathOf(request).match(/\/(\d)$/)?.[1]);
    // On ZooKeeper, the create first reads the ACL of the root.
    assert.equal(names.join(''), '123456');
  },

  async 'reconnects instead of repeating a read that the server refuses'({ openLinked }) {
    for (const code of [ErrorCode.sessionMoved, ErrorCode.sessionExpired]) {
      const [zk, link] = await openLinked();
      link.interfere = () => (link.connectionCount === 1 ? code : undefined);
      assert.notEqual(await zk.get('/'), null);
      assert.equal(link.count(OpCode.getData), 2);
    }
  },

  async 'sends a write once, and reports a lost reply as unknown'({ openLinked }) {
    const [zk, link] = await openLinked();
    link.hidesReplay = true;
    const writes = [
      [OpCode.create2, () => zk.create('/a', 'x')],
      [OpCode.setData, () => zk.set('/a', 'y')],
      [OpCode.setData, () => zk.node('/a').update((old) => `${old}z`)],
      [OpCode.multi, () => zk.transaction().create('/b').commit()],
      [OpCode.delete, () => zk.delete('/b')],
      [OpCode.create2, () => zk.create('/s', '', { sequential: true, protected: false })],
    ] as const;
    for (const [type, write] of writes) {
      void link.once(type, 'lose-reply');
      await fails(write(), 'ConnectionLoss', {
        outcome: 'unknown',
        message: /may have taken effect/,
      });
    }
    const znode = await zk.get('/a');
    assert.deepEqual([znode?.text(), znode?.stat.version], ['yz', 2]);
    assert.match((await zk.children('/')).join(), /^a,s\d{10}$/);
  },

  async 'completes an ephemeral or protected create exactly once'({ openLinked }) {
    const [zk, link] = await openLinked();
    link.hidesReplay = true;
    const paths: string[] = [];
    for (const kind of [{ ephemeral: true }, { sequential: true }]) {
      for (const mishap of ['lose-request', 'lose-reply'] as const) {
        void link.once(OpCode.create2, mishap);
        paths.push((await zk.create(`/${mishap}`, '', kind)).path.slice(1));
      }
    }
    assert.deepEqual(await zk.children('/'), paths.sort());
    assert.equal(link.count(OpCode.create2), 6);
  },

  async "does not take another session's ephemeral for its own"({ zk, openLinked }) {
    await zk.create('/e', '', { ephemeral: true });
    const [other, link] = await openLinked();
    link.hidesReplay = true;
    void link.once(OpCode.create2, 'lose-reply');
    await fails(other.create('/e', '', { ephemeral: true }), 'NodeExists', { outcome: 'not-done' });
  },

  async 'tells whether a write that timed out or was aborted had been sent'({ openLinked }) {
    const [zk, link] = await openLinked();
    const cause = new Error('enough');
    const aborted = { name: 'AbortError', cause, outcome: 'not-done' };
    await fails(zk.set('/', 'x', { signal: AbortSignal.abort(cause) }), 'Aborted', aborted);
    link.silence();
    const controller = new AbortController();
    const sent = zk.set('/', 'x', { signal: controller.signal });
    controller.abort(cause);
    await fails(sent, 'Aborted', { ...aborted, outcome: 'unknown' });
    await fails(zk.set('/', 'x', { timeoutMs: 200 }), 'Timeout', { outcome: 'unknown' });
    await fails(zk.get('/', { timeoutMs: 1 }), 'Timeout', { outcome: 'not-done' });
    await whileCutOff(zk, link, () =>
      fails(zk.set('/', 'x', { timeoutMs: 1 }), 'Timeout', {
        outcome: 'not-done',
        detail: /no connection to/,
      }),
    );
    assert.equal((await zk.stat('/'))?.version, 0);
  },

  async 'refuses an oversized request and keeps the connection'({ openLinked, open }) {
    const [zk, link] = await openLinked();
    const refused = { outcome: 'not-done', detail: /requestBytesMax is 1048575/ };
    await fails(zk.set('/', new Uint8Array(2_000_000)), 'BadArguments', refused);
    await zk.set('/', new Uint8Array(1_000_000));
    assert.equal(link.connectionCount, 1);
    await fails((await open({ requestBytesMax: 1024 })).set('/', 'x'.repeat(1024)), 'BadArguments');
  },

  async 'reports its status, and opens a new session after expiry'({ openLinked }) {
    const [zk, link] = await openLinked({ sessionTimeoutMs: 50_000 });
    const status = zk.watchStatus();
    const { sessionId } = zk;
    assert.equal(zk.sessionTimeoutMs, 50_000);
    assert.deepEqual(await next(status), {
      state: 'connected',
      sessionId,
      server: link.connectString,
    });
    await zk.create('/e', '', { ephemeral: true });
    await whileCutOff(zk, link, async () => {
      assert.deepEqual(await next(status), { state: 'disconnected', sessionId, server: null });
    });
    assert.equal((await next(status)).sessionId, sessionId);
    let queued: Promise<unknown> | undefined;
    await expire(zk, link, () => {
      queued = zk.create('/later');
    });
    await queued;
    assert.notEqual(
      (await next(status, ({ state }) => state === 'connected')).sessionId,
      sessionId,
    );
    assert.deepEqual(await zk.children('/'), ['later']);
    await zk[Symbol.asyncDispose]();
    assert.deepEqual([zk.state, (await status.next()).done], ['closed', true]);
    await fails(zk.set('/', ''), 'Closed', { outcome: 'not-done' });
  },

  async 'gives up a session that no server confirms'({ openLinked }) {
    const [zk, link] = await openLinked({ sessionTimeoutMs: 2_000 });
    link.silence();
    await eventually('the local expiry', () => zk.sessionId === null);
    link.heal();
    await zk.sync();
    assert.notEqual(zk.sessionId, null);
  },

  async 'closes a session that it has given up'({ openLinked, zk: other }) {
    const login = { user: 'ana', password: 'secret' };
    const [zk, link] = await openLinked({ sessionTimeoutMs: 4_000, login });
    await zk.create('/e', '', { ephemeral: true });
    // The client's pings renew the session, but it hears nothing.
    const deliver = link.hold('all');
    await eventually('the local expiry', () => zk.sessionId === null);
    deliver();
    await zk.create('/e', '', { ephemeral: true });
    assert.equal((await other.stat('/e', { sync: true }))?.ephemeralOwner, zk.sessionId);
  },

  async 'says why it cannot connect'() {
    const servers = `127.0.0.1:${await claimPorts(1)}`;
    await fails(connect(servers, { timeoutMs: 2_000 }), 'Timeout', { detail: /ECONNREFUSED/ });
  },

  async 'lets the process exit after close and after a failed connect'({ openLinked, chroot }) {
    const [, link] = await openLinked();
    link.interfere = (request) => void (pathOf(request).endsWith('/cut') && link.restrictTo([]));
    const program = `
      import { connect } from '${LIBRARY_URL}';
      const servers = '${link.connectString}${chroot}';
      const options = { sessionTimeoutMs: 60000, timeoutMs: 600000 };
      const clients = [await connect(servers, options), await connect(servers, options)];
      const waits = [];
      for (const [i, zk] of clients.entries()) {
        await Promise.all([zk.lock('/l' + i), zk.cache('/'), zk.join('/g', 'm' + i)]);
        waits.push(zk.lock('/l' + i, { timeoutMs: 600000 }).catch((error) => error.code));
        zk.node('/n').watch();
      }
      await clients[0].close();
      waits.push(clients[1].get('/cut').catch((error) => error.code));
      for await (const { state } of clients[1].watchStatus()) if (state !== 'connected') break;
      await clients[1].close();
      waits.push(connect(servers, { ...options, timeoutMs: 100 }).catch((error) => error.code));
      console.log(String(await Promise.all(waits)));
      await new Promise((resolve) => setImmediate(resolve));
      console.log(process.getActiveResourcesInfo().includes('Timeout') ? 'timer' : 'idle');`;
    const output = await run(process.execPath, ['--input-type=module', '-e', program]);
    assert.equal(output, 'Closed,Closed,Closed,Timeout\nidle\n');
  },

  async "removes the server's watch with the last watcher, and survives one that throws"(bench) {
    const errors: unknown[] = [];
    const client = new ZooKeeperClient({
      connectString: bench.server + bench.chroot,
      onCallbackError: (error) => errors.push(error),
    });
    try {
      await client.connect();
      const watchers = [() => assert.fail('thrown'), () => undefined];
      for (const watcher of watchers) await client.getData('/', watcher);
      const isWatched: boolean[] = [];
      for (const watcher of watchers) {
        await client.removeWatches('/', 'data', { watcher });
        isWatched.push(await client.checkWatches('/', 'data'));
      }
      assert.deepEqual(isWatched, [true, false]);
      assert.match(String(errors), /thrown/);
    } finally {
      await client.close();
    }
  },
};
