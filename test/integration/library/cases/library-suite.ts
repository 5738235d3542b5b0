/** Declares the tests of the library's API, for one kind of server. */

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { connect } from '../../../../node/client/library/index.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { fourLetter } from '../../../helpers/admin/four-letter.ts';
import type { ApacheOptions } from '../../../helpers/apache/apache.ts';
import { ClientLink } from '../../../helpers/clients/client-link.ts';
import type { Ensemble } from '../../../helpers/servers/ensemble.ts';
import { claimMembers } from '../../../helpers/servers/picket.ts';
import { until } from '../../../helpers/system/processes.ts';
import { CONNECTION_CASES } from './connection-cases.ts';
import { FAILOVER_CASES } from './failover-cases.ts';
import { INHERITANCE_CASES } from './inheritance-cases.ts';
import { type Cases, eventually, fails, next, runCase } from './library-bench.ts';
import { LOCK_CASES } from './lock-cases.ts';
import { ONCE_PER_CASES } from './once-per-cases.ts';
import { OPERATION_CASES } from './operation-cases.ts';
import { PARENT_CASES } from './parent-cases.ts';
import { BACKOFF_CASES, UPDATE_CASES } from './update-cases.ts';
import { WATCH_CASES } from './watch-cases.ts';

const CASES = {
  ...CONNECTION_CASES,
  ...INHERITANCE_CASES,
  ...LOCK_CASES,
  ...ONCE_PER_CASES,
  ...WATCH_CASES,
  ...OPERATION_CASES,
  ...PARENT_CASES,
  ...UPDATE_CASES,
};
/** ZooKeeper reads these from system properties, and Picket from zoo.cfg. */
const PROPERTIES = ['znode.container.checkIntervalMs=100', 'readonlymode.enabled=true'];
const OPTIONS = {
  wait: false,
  config: ['maxSessionTimeout=60000', ...PROPERTIES],
  jvmFlags: ['zookeeper.extendedTypesEnabled=true', ...PROPERTIES].map((it) => `-D${it}`),
};
const timeout = 180_000;

export function describeLibrary(
  kind: 'Picket' | 'ZooKeeper',
  start: (options: Omit<ApacheOptions, 'jars'>) => Promise<Ensemble>,
  skip: string | false = false,
): void {
  describe(`the library on a ${kind} server`, { skip }, () => {
    let ensemble: Ensemble;
    before(async () => {
      ensemble = await start(OPTIONS);
      await until('the server', timeout, () => ensemble.mode(1));
    });
    after(() => ensemble?.stop());

    const run = (body: Cases[string]) =>
      runCase(body, ensemble.server(1).clientPort, kind === 'ZooKeeper');

    describe('cases', { concurrency: 8 }, () => {
      // timing.slow.ts runs the others against Picket.
      const cases = kind === 'Picket' ? CASES : { ...CASES, ...FAILOVER_CASES, ...BACKOFF_CASES };
      for (const [name, body] of Object.entries(cases)) test(name, { timeout }, () => run(body));
    });

    if (kind === 'Picket') {
      for (const mishap of ['lose-request', 'lose-reply'] as const) {
        test(`gives each write its ordinary result after ${mishap}`, { timeout }, () =>
          run(async ({ openLinked }) => {
            const [zk, link] = await openLinked({ login: { user: 'ana', password: 'secret' } });
            const acl = [{ scheme: 'auth', id: '', perms: 'cdrwa' }];
            void link.once(OpCode.create2, mishap);
            const { path } = await zk.create('/s', '', { sequential: true, protected: false, acl });
            assert.equal(path, '/s0000000000');
            void link.once(OpCode.setData, mishap);
            assert.equal((await zk.node(path).update((old) => `${old}x`)).stat.version, 1);
            void link.once(OpCode.setAcl, mishap);
            assert.equal((await zk.setAcl(path, acl)).aversion, 1);
            void link.once(OpCode.multi, mishap);
            assert.equal((await zk.transaction().create('/b').commit())[0]?.path, '/b');
            void link.once(OpCode.multi, mishap);
            await fails(zk.transaction().check('/').create('/b').commit(), 'NodeExists', {
              index: 1,
            });
            void link.once(OpCode.delete, mishap);
            assert.equal(await zk.delete(path), true);
            assert.deepEqual([await zk.children('/'), link.connectionCount], [['b'], 7]);
          }),
        );
      }

      test("logs the loss of a value that was stored on a lock's own path", { timeout }, () =>
        run(async ({ zk }) => {
          await zk.lock('/job', () => zk.set('/job', 'monday'));
          await eventually('the warning', () => /job and its value/.test(ensemble.log(1, 50)));
        }),
      );
    }

    // Alone, because it replaces the timers of this process.
    test('closes its session even if it has to reconnect first', { timeout }, (t) =>
      run(async ({ zk, openLinked }) => {
        const [leaving, link] = await openLinked();
        await leaving.create('/e', '', { ephemeral: true });
        const status = leaving.watchStatus();
        link.drop();
        await next(status, ({ state }) => state === 'disconnected');
        // The time limits of `close` are a second or more. They never end, but backoffs do.
        const startTimer = setTimeout;
        const timers = t.mock.method(globalThis, 'setTimeout', (action: () => void, ms: number) =>
          startTimer(action, ms < 1_000 ? ms : timeout),
        );
        await Promise.all([fails(leaving.get('/'), 'Closed'), leaving.close()]);
        timers.mock.restore();
        assert.equal(await zk.stat('/e'), null);
      }),
    );

    // Alone, because ZooKeeper throttles all connections while one has this many requests open.
    test('queues more calls than a session admits', { timeout }, () =>
      run(async ({ zk }) => {
        const read = () => zk.stat('/none', { timeoutMs: timeout });
        const stats = await Promise.all(Array.from({ length: 10_500 }, read));
        assert.deepEqual(new Set(stats), new Set([null]));
      }),
    );

    test('uses a server without a quorum only if allowed', { timeout }, async (t) => {
      // A read-only ZooKeeper server opens only local sessions.
      const config = [...OPTIONS.config, 'localSessionsEnabled=true'];
      const alone = await start({ ...OPTIONS, config, foreign: await claimMembers(2, 2) });
      t.after(() => alone.stop());
      const zk = await connect(alone.connectString, { allowReadOnly: true, timeoutMs: timeout });
      t.after(() => zk.close());
      assert.deepEqual([zk.state, await zk.children('/')], ['read-only', ['zookeeper']]);
      await fails(zk.create('/a'), 'NotReadOnly', { outcome: 'not-done' });
      assert.doesNotMatch(await fourLetter(alone.server(1).clientPort, 'wchp'), /config/);
      await fails(connect(alone.connectString, { timeoutMs: 300 }), 'Timeout');
    });

    test('moves on to a server that has lost its data', { timeout }, async (t) => {
      const wiped = await start(OPTIONS);
      t.after(() => wiped.stop());
      const ports = [ensemble, wiped].map((it) => it.server(1).clientPort);
      const link = await ClientLink.open(ports);
      t.after(() => link.close());
      link.restrictTo(ports.slice(0, 1));
      const zk = await connect(link.connectString, { sessionTimeoutMs: 3_000, timeoutMs: timeout });
      t.after(() => zk.close());
      const member = await zk.join('/wiped', 'me');
      await until('the other server', timeout, () => wiped.mode(1));
      link.restrictTo(ports.slice(1));
      await eventually('the registration on the other server', async () => {
        return (await zk.stat(member.path)) !== null && (await zk.children('/')).length === 2;
      });
    });
  });
}
