/** The library's `oncePer`. ../../cli/script-once-per.slow.ts adds skewed clocks and kills. */
import assert from 'node:assert/strict';
import type { Client } from '../../../../node/client/library/index.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { awaitChildCount, type Cases, eventually, expire, fails } from './library-bench.ts';

const HOURLY = { periodMs: 3_600_000 };
const RECORD = '/job/once-per';

const nothing = (): void => undefined;
const never = (): never => assert.fail('started');

function endPeriod(zk: Client): Promise<unknown> {
  return zk.set(RECORD, JSON.stringify({ until: new Date() }));
}

export const ONCE_PER_CASES: Cases = {
  async 'starts one of several calls, and the others return while it runs'({ zk, open }) {
    await zk.create('/job', 'my notes');
    const clients = [zk, await open(), await open(), zk];
    for (const round of ['creates the record', 'replaces it']) {
      // Behind a plain holder, all calls are waiting when the first one claims the period.
      const gate = await zk.lock('/job');
      const results: boolean[] = [];
      const work = () => eventually('the others', () => results.length === 3);
      const calls = clients.map(async (client) => {
        results.push(await client.oncePer('/job', { ...HOURLY, id: round }, work));
      });
      await eventually('the queue', async () => (await zk.contenders('/job')).length === 5);
      await gate.release();
      await Promise.all(calls);
      assert.deepEqual(results, [false, false, false, true]);
      await zk.lock('/job', async () => assert.ok(!(await zk.oncePer('/job', HOURLY, never))));
      assert.equal(Object((await zk.get(RECORD))?.json()).id, round);
      await endPeriod(zk);
    }
    assert.equal((await zk.get('/job'))?.text(), 'my notes');
    await awaitChildCount(zk, '/job', 1);
  },

  async 'uses up the period of a failed job, until the record is deleted'({ zk }) {
    await assert.rejects(zk.oncePer('/job', HOURLY, never), /started/);
    assert.equal(await zk.oncePer('/job', HOURLY, never), false);
    await zk.delete(RECORD);
    assert.equal(await zk.oncePer('/job', HOURLY, nothing), true);
  },

  async 'waits for a job that outlasts its period'({ zk }) {
    let next: Promise<boolean> | undefined;
    await zk.oncePer('/job', HOURLY, async () => {
      await endPeriod(zk);
      await fails(zk.oncePer('/job', { ...HOURLY, timeoutMs: 200 }, never), 'Timeout');
      next = zk.oncePer('/job', HOURLY, nothing);
    });
    assert.equal(await next, true);
  },

  async 'keeps the end of the last period when the period changes, unless it is far'({ zk }) {
    assert.equal(await zk.oncePer('/job', HOURLY, nothing), true);
    assert.equal(await zk.oncePer('/job', { periodMs: 31 * 24 * 3_600_000 }, never), false);
    assert.equal(await zk.oncePer('/job', { periodMs: 20 * 60_000 }, never), false);
    assert.equal(await zk.oncePer('/job', { periodMs: 10 * 60_000 }, nothing), true);
  },

  async 'starts once if a claim or its reply is lost, even with the session'({ zk, openLinked }) {
    const [caller, link] = await openLinked();
    await zk.create('/job');
    link.hidesReplay = true;
    for (const mishap of ['lose-request', 'lose-reply', 'expire'] as const) {
      for (const exists of [false, true]) {
        await (exists ? endPeriod(zk) : zk.delete(RECORD));
        let isSent = false;
        let expired: Promise<void> | undefined;
        link.interfere = (request) => {
          // With ZooKeeper, a renewal is a multi too.
          if (isSent || request.type !== OpCode.multi || !JSON.stringify(request).includes(RECORD))
            return undefined;
          isSent = true;
          if (mishap !== 'expire') return mishap;
          const release = link.hold('sessions');
          const isClaimed = async () => (await zk.get(RECORD))?.text().includes('call') === true;
          expired = eventually('the claim', isClaimed).then(() => expire(caller, link, release));
          return undefined;
        };
        assert.equal(await caller.oncePer('/job', HOURLY, ({ isHeld }) => assert.ok(isHeld)), true);
        await expired;
        assert.ok(isSent);
        assert.equal(await caller.oncePer('/job', HOURLY, never), false);
      }
    }
  },

  async 'gives the record the ACL of the lock, and needs to write'({ zk, open }) {
    const ana = await open({ login: { user: 'ana', password: 'secret' } }, '/new/chroot');
    await zk.create('/new/chroot', '', { parents: true });
    await ana.create('/job', '', { acl: [{ scheme: 'auth', id: '', perms: 'cdrw' }] });
    assert.equal(await ana.oncePer('/job', HOURLY, nothing), true);
    assert.equal(await ana.oncePer('/job', HOURLY, never), false);
    await fails(zk.get(`/new/chroot${RECORD}`), 'NoAuth');
    assert.equal(await ana.oncePer('/', HOURLY, nothing), true);
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'cdr' }];
    await fails(zk.oncePer('/job', { ...HOURLY, acl }, never), 'NoAuth', { detail: /add "w"/ });
    assert.deepEqual(await zk.contenders('/job'), []);
  },

  async 'refuses bad arguments, and a znode in the place of the record'({ zk }) {
    for (const options of [{}, { periodMs: 99 }, { ...HOURLY, ifAvailable: true }]) {
      await fails(zk.oncePer('/job', Object(options), never), 'BadArguments');
    }
    await fails(zk.oncePer('/job', HOURLY, Object(undefined)), 'BadArguments');
    for (const data of ['', 'mine', 'null', '{"until":1}']) {
      await zk.node(RECORD).set(data);
      await fails(zk.oncePer('/job', HOURLY, never), 'InvalidData', { path: RECORD });
      assert.equal((await zk.get(RECORD))?.text(), data);
    }
    await zk.delete(RECORD);
    assert.equal(await zk.oncePer('/job', HOURLY, nothing), true);
  },
};
