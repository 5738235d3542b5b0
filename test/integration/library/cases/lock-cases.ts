/** The library's locks, semaphores and elections. ../recipes runs them under faults. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import os from 'node:os';
import { inspect } from 'node:util';
import type { Client, Lock } from '../../../../node/client/library/index.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { type ClientLink, pathOf } from '../../../helpers/clients/client-link.ts';
import { withTimeout } from '../../../helpers/system/processes.ts';
import {
  awaitChildCount,
  type Cases,
  eventually,
  expire,
  fails,
  next,
  whileCutOff,
} from './library-bench.ts';

const NOW = { ifAvailable: true };

/** Puts the locks in doubt, while pings keep the session alive. */
const failRenewals: ClientLink['interfere'] = (it) =>
  it.type === OpCode.sync || (it.type === OpCode.multi && it.ops[0]?.type === OpCode.check)
    ? ErrorCode.throttledOp
    : undefined;

/** Each has a twin. */
const awaitContenders = (zk: Client, path: string, count: number) =>
  awaitChildCount(zk, path, 2 * count);

/** Withholds all replies from the next request of this type on. Resolves to their delivery. */
function holdFrom(link: ClientLink, type: number): Promise<() => void> {
  return new Promise((resolve) => {
    link.interfere = (request) => {
      if (request.type !== type) return;
      link.interfere = () => undefined;
      resolve(link.hold('sessions'));
    };
  });
}

export const LOCK_CASES: Cases = {
  async 'steps down for a failing check, on a machine without a board'({ zk }) {
    const options = { boardHealth: true, checkIntervalMs: 10 };
    let successor: Promise<Lock> | undefined;
    const term = zk.lead('/pump', { ...options, check: () => !successor }, async ({ signal }) => {
      successor = zk.lead('/pump', options);
      await once(signal, 'abort');
    });
    await assert.rejects(term, { code: 'LockLost', reason: 'unhealthy' });
    assert.ok((await successor)?.isHeld);
  },

  async 'grants a lock in order, with growing tokens'({ zk, open }) {
    const first = await zk.lock('/l');
    assert.match(first.path, /^\/l\/_c_[\da-f-]{36}-lock-\d{10}$/);
    assert.ok(
      first.isHeld && first.remainingMs > 0 && first.remainingMs <= zk.sessionTimeoutMs / 2,
    );
    const tokens: number[] = [];
    const waits: Promise<unknown>[] = [];
    for (const [id, client] of [
      ['b', await open()],
      ['c', zk],
    ] as const) {
      waits.push(client.lock('/l', { id }, ({ token }) => tokens.push(token)));
      await awaitContenders(zk, '/l', waits.length + 1);
    }
    const contenders = await zk.contenders('/l');
    assert.deepEqual(
      contenders.map(({ id }) => id),
      [os.hostname(), 'b', 'c'],
    );
    assert.equal(tokens.length, 0);
    await first[Symbol.asyncDispose]();
    assert.deepEqual(
      [first.isHeld, first.remainingMs, first.signal.reason.reason],
      [false, 0, 'released'],
    );
    await Promise.all(waits);
    assert.deepEqual(
      [first.token, ...tokens],
      contenders.map(({ token }) => token),
    );
    await eventually('the container to go', async () => (await zk.stat('/l')) === null);
    assert.ok(await zk.lock('/l', ({ token }) => token > Math.max(...tokens)));
    await assert.rejects(
      zk.lock('/l', () => assert.fail('mine')),
      /mine/,
    );
    assert.deepEqual(await zk.contenders('/l'), []);
  },

  async 'lets readers share, but not pass a writer'({ zk }) {
    const shared = { mode: 'shared', ...NOW } as const;
    const readers = [await zk.lock('/l', shared), await zk.lock('/l', shared)];
    await fails(zk.lock('/l', NOW), 'NotAvailable', { path: '/l', detail: /this client/ });
    await awaitContenders(zk, '/l', 2);
    const writing = zk.lock('/l', { mode: 'write' });
    await awaitContenders(zk, '/l', 3);
    await fails(zk.lock('/l', shared), 'NotAvailable');
    for (const reader of readers.toReversed()) await reader.release();
    assert.match(`${readers[0]?.path} ${(await writing).path}`, /__READ__\d+ .*__WRIT__\d+$/);
  },

  async "respects kazoo's contenders and ignores other znodes"({ zk }) {
    await zk.create('/l/notes', '', { parents: true });
    await zk.create('/l/0a__rlock__', '', { sequential: true, protected: false });
    await zk.lock('/l', { mode: 'shared', ...NOW }, () => undefined);
    await fails(zk.lock('/l', NOW), 'NotAvailable');
  },

  async "gives each contender a twin in kazoo's layout, without a further write"(bench) {
    const { zk } = bench;
    const [holder, link] = await bench.openLinked();
    await zk.create('/l');
    const calls = [
      [() => holder.lock('/l', { id: 'a' }), '__lock__0000000001'],
      [() => holder.lead('/l', { id: 'a' }), '__lock__0000000003'],
      [() => holder.lock('/l', { id: 'a', mode: 'write' }), '__lock__0000000005'],
      [() => holder.lock('/l', { id: 'a', mode: 'shared' }), '__rlock__0000000007'],
    ] as const;
    for (const [acquire, end] of calls) {
      const lock = await acquire();
      const twin = await zk.get(`/l/~twin-${lock.path.slice(6, 42)}${end}`, { sync: true });
      assert.deepEqual([twin?.text(), twin?.stat.czxid], ['a', lock.token]);
      assert.deepEqual(await zk.contenders('/l'), [
        { id: 'a', path: lock.path, token: lock.token },
      ]);
      await lock.release();
      assert.deepEqual(await zk.children('/l', { sync: true }), []);
    }
    const steps = link.requests.filter((it) => pathOf(it).includes('/l/'));
    const types = [OpCode.multi, OpCode.getData, OpCode.getData, OpCode.multi];
    assert.deepEqual(
      steps.map(({ type }) => type),
      calls.flatMap(() => types),
    );
  },

  async 'takes a free lock in the round trip of its create'({ zk, openLinked }) {
    const [holder, link] = await openLinked();
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }];
    await zk.create('/l/leases', '', { parents: true });
    for (const [acquire, create] of [
      [() => holder.lock('/l'), OpCode.multi],
      [() => holder.lead('/l', { acl }), OpCode.multi],
      [() => holder.semaphore('/l', { permits: 1, ...NOW }), OpCode.create2],
    ] as const) {
      const listings = link.count(OpCode.getChildren);
      const creating = holdFrom(link, create);
      const taking = acquire();
      const deliver = await creating;
      await eventually('the listing', () => link.count(OpCode.getChildren) > listings);
      // The token must not be a later zxid.
      await zk.set('/', '');
      const watching = holdFrom(link, OpCode.getData);
      deliver();
      const lock = await withTimeout(60_000, 'the lock', taking);
      assert.equal(lock.token, (await zk.stat(lock.path))?.czxid);
      (await watching)();
      await lock.release();
    }
  },

  async 'notices a deletion between the listing and the watch'({ zk, openLinked }) {
    const [holder, link] = await openLinked();
    await zk.create('/l');
    const creating = holdFrom(link, OpCode.multi);
    const taking = holder.lock('/l');
    const deliver = await creating;
    await awaitContenders(zk, '/l', 1);
    await zk.delete(`/l/${(await zk.children('/l'))[1]}`);
    deliver();
    const lock = await taking;
    await awaitContenders(zk, '/l', 0);
    assert.equal(lock.signal.reason.reason, 'deleted');
  },

  async 'keeps no lock whose znodes the server refuses to watch'({ zk, openLinked }) {
    const [holder, link] = await openLinked({ onError: () => undefined });
    await zk.create('/l');
    const work = () => holder.sync();
    for (const [name, hold] of [
      ['/_c_', () => holder.lock('/l', work)],
      ['/~twin-', () => holder.lock('/l', work)],
      ['-lease-', () => holder.semaphore('/s', { permits: 1 }, work)],
    ] as const) {
      void link.once(OpCode.getData, ErrorCode.systemError, name);
      await fails(hold(), 'LockLost', { reason: 'in-doubt', detail: /watch limit/ });
    }
    await zk.lock('/l');
    void link.once(OpCode.getData, ErrorCode.systemError, '/~twin-');
    await fails(holder.lock('/l'), 'SystemError');
    await awaitContenders(zk, '/l', 1);
  },

  async 'requeues a waiter whose znode was deleted without an event'({ zk, openLinked }) {
    const [waiter, link] = await openLinked();
    const first = await zk.lock('/l');
    const waiting = waiter.lock('/l');
    await eventually('the watches', () => link.count(OpCode.getData) === 3);
    await waiter.sync();
    const path = (await zk.contenders('/l'))[1]?.path ?? '';
    await zk.setAcl(path, [{ scheme: 'world', id: 'anyone', perms: 'a' }]);
    await zk.delete(path);
    await first.release();
    assert.notEqual(await zk.stat((await waiting).path), null);
  },

  async 'loses the lock with its znode or its twin, and deletes the other'({ zk, open }) {
    const holder = await open();
    for (const index of [0, 1]) {
      const lock = await holder.lock('/l');
      await zk.delete(`/l/${(await zk.children('/l', { sync: true }))[index]}`);
      await awaitContenders(zk, '/l', 0);
      assert.equal(lock.signal.reason.reason, 'deleted');
      await lock.release();
    }
  },

  async 'starts anew if a lost create has left only one of the pair'({ zk, openLinked }) {
    await zk.create('/l');
    for (const index of [0, 1]) {
      const [holder, link] = await openLinked();
      link.hidesReplay = true;
      await whileCutOff(holder, link, () => undefined);
      link.interfere = ({ type }) => void (type === OpCode.multi && link.hold('sessions'));
      const taking = holder.lock('/l');
      await awaitContenders(zk, '/l', 1);
      const old = await zk.children('/l');
      await whileCutOff(holder, link, async () => {
        link.interfere = () => undefined;
        link.hold('sessions')();
        await zk.delete(`/l/${old[index]}`);
      });
      const lock = await taking;
      const names = await zk.children('/l', { sync: true });
      assert.deepEqual([names.length, names.filter((it) => old.includes(it))], [2, []]);
      await lock.release();
    }
  },

  async 'refuses a lock whose holder could not read its znode'({ zk, open }) {
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'cdw' }];
    await zk.create('/l');
    const holder = await open({ onError: () => undefined });
    await fails(holder.lock('/l', { acl }), 'NoAuth', { detail: /add "r"/ });
    await awaitContenders(zk, '/l', 0);
  },

  async 'leaves no znode when a wait ends early'({ zk, openLinked }) {
    const [waiter, link] = await openLinked();
    await zk.lock('/l');
    await fails(waiter.lock('/l', { timeoutMs: 100 }), 'Timeout', {
      path: '/l',
      outcome: 'not-done',
    });
    await waiter.sync();
    await awaitContenders(zk, '/l', 1);
    const controller = new AbortController();
    const sent = link.once(OpCode.multi, 'lose-reply', '/l/');
    const aborted = fails(waiter.lock('/l', { signal: controller.signal }), 'Aborted');
    await sent;
    const deleted = link.once(OpCode.multi, ErrorCode.notReadOnly, '/l/');
    controller.abort();
    await Promise.all([aborted, deleted]);
    await awaitContenders(zk, '/l', 1);
    const closed = fails(waiter.lock('/l'), 'Closed');
    await awaitContenders(zk, '/l', 2);
    await waiter.close();
    await closed;
  },

  async 'queues again when a waiter loses its znode or session'({ zk, openLinked }) {
    const [waiter, link] = await openLinked();
    const held = await zk.lock('/l');
    const waiting = waiter.lock('/l');
    await eventually('the wait', () => link.count(OpCode.getData) === 3);
    await zk.delete((await zk.contenders('/l'))[1]?.path ?? '');
    await awaitContenders(zk, '/l', 2);
    await expire(waiter, link);
    await awaitContenders(zk, '/l', 2);
    await held.release();
    assert.equal((await zk.stat((await waiting).path))?.ephemeralOwner, waiter.sessionId);
  },

  async 'keeps a lock through a short cut, and releases it through another'({ zk, openLinked }) {
    const [holder, link] = await openLinked();
    const lock = await holder.lock('/l');
    await whileCutOff(holder, link, () => undefined);
    await holder.transaction().guard(lock).set('/', 'mine').commit();
    assert.ok(lock.isHeld);
    void link.once(OpCode.multi, 'lose-request', '/l/');
    await lock.release();
    assert.deepEqual(await zk.contenders('/l'), []);
  },

  async 'tells a holder why it has lost the lock'({ zk, openLinked }) {
    for (const reason of ['deleted', 'expired', 'closed', 'in-doubt'] as const) {
      // From inside the callback, `close` waits for a sixth of the session timeout.
      const timeouts = { deleted: 60_000, expired: 60_000, closed: 12_000, 'in-doubt': 4_000 };
      const [holder, link] = await openLinked({ sessionTimeoutMs: timeouts[reason] });
      const holding = holder.lock(`/${reason}`, async (lock) => {
        if (reason === 'deleted') await zk.set(lock.path, '').then(() => zk.delete(lock.path));
        else if (reason === 'expired') await expire(holder, link);
        else if (reason === 'closed') await holder.close();
        else link.silence();
        await eventually('the signal', () => lock.signal.aborted);
        assert.deepEqual([lock.isHeld, lock.signal.reason.reason], [false, reason]);
        link.heal();
        if (reason !== 'in-doubt') {
          await fails(zk.transaction().check('/').guard(lock).commit(), 'LockLost', { index: 1 });
        }
      });
      await fails(holding, 'LockLost', { reason, outcome: 'unknown', message: /done in part$/ });
      await holding.catch(({ cause }) => assert.ifError(cause));
      await awaitChildCount(zk, `/${reason}`, 0);
    }
  },

  async 'releases a lock in doubt after a grace period, unless a callback runs'(bench) {
    const { zk } = bench;
    const [holder, link] = await bench.openLinked({ sessionTimeoutMs: 12_000 });
    const { sessionId, sessionTimeoutMs } = holder;
    const holding = holder.lock('/working', async ({ path }) => {
      assert.ok((await holder.semaphore('/s', { permits: 1 })).isHeld);
      const term = await holder.lead('/e');
      link.interfere = failRenewals;
      const graceEndMs = performance.now() + term.remainingMs + sessionTimeoutMs / 6;
      await eventually('the signal', () => term.signal.aborted);
      link.interfere = () => undefined;
      await holder.lead('/e', { timeoutMs: 2 * sessionTimeoutMs });
      assert.ok(performance.now() >= graceEndMs);
      await awaitChildCount(zk, '/s/leases', 0);
      assert.equal((await zk.stat(path))?.ephemeralOwner, sessionId);
    });
    await fails(holding, 'LockLost', { reason: 'in-doubt' });
    await holding.catch(({ cause }) => assert.ifError(cause));
  },

  async 'keeps a lock in doubt until its holder can know, or contends again'(bench) {
    const { zk } = bench;
    const [holder, link] = await bench.openLinked({ sessionTimeoutMs: 9_000 });
    const exists = async ({ path }: Lock) => (await zk.stat(path)) !== null;
    const awaitRelease = (lock: Lock) => eventually(lock.path, async () => !(await exists(lock)));
    const observed: Lock[] = [];
    for (const use of [
      (lock: Lock) => lock.signal,
      (lock: Lock) => lock.isHeld,
      (lock: Lock) => lock.remainingMs,
      (lock: Lock) => assert.ok({ ...lock }.signal instanceof AbortSignal),
    ]) {
      const lock = await holder.lock(`/observed-${observed.length}`);
      use(lock);
      observed.push(lock);
    }
    const unobserved = [
      await holder.lock('/plain'),
      await holder.lock('/late', { mode: 'shared' }),
      await holder.lock('/again', { mode: 'write' }),
      await holder.semaphore('/s', { permits: 1 }),
    ] as const;
    const [plain, late, again, permit] = unobserved;
    assert.ok(inspect(plain) && JSON.stringify(plain) && plain.token);
    await holder.transaction().guard(plain).commit();
    const otherTask = holder.lock('/plain', () => undefined);
    const term = await holder.lead('/e');

    link.interfere = failRenewals;
    for (const lock of [...observed, term]) await awaitRelease(lock);
    link.interfere = () => undefined;
    await holder.lock('/other', () => undefined);
    for (const lock of unobserved) assert.ok(await exists(lock), lock.path);

    await holder.lock('/again', NOW, () => undefined);
    await holder.semaphore('/s', { permits: 1 }, () => undefined);
    assert.deepEqual([await exists(again), await exists(permit)], [false, false]);
    const graceEndMs = performance.now() + holder.sessionTimeoutMs / 6;
    assert.equal(late.isHeld, false);
    await awaitRelease(late);
    assert.ok(performance.now() >= graceEndMs);
    assert.ok(await exists(plain));
    await plain.release();
    await otherTask;
  },

  async 'keeps the lock during close until the callback has ended'({ zk, open }) {
    const holder = await open();
    let closing: Promise<void> | undefined;
    let contenderCount = 0;
    const holding = holder.lock('/l', async ({ signal }) => {
      closing = holder.close();
      assert.ok(signal.aborted);
      // These writes take longer than closing the session would.
      for (let i = 0; i < 5; i += 1) await zk.set('/', '');
      contenderCount = (await zk.contenders('/l')).length;
    });
    await fails(holding, 'LockLost', { reason: 'closed' });
    await closing;
    assert.deepEqual([contenderCount, await zk.contenders('/l', { sync: true })], [1, []]);
  },

  async 'refuses a lock that nobody could release'({ zk }) {
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'crwa' }];
    await zk.create('/kept', '', { acl });
    const calls = [
      () => zk.lock('/kept'),
      () => zk.lead('/kept/e'),
      () => zk.semaphore('/kept', { permits: 1 }),
      () => zk.lock('/kept', { acl }),
      () => zk.lock('/new', { acl }),
    ];
    for (const call of calls) await fails(call, 'NoAuth', { detail: /grants delete to nobody/ });
    assert.equal(await zk.countDescendants('/'), 1);
    await zk.create('/open');
    await zk.lock('/open', { acl }, () => undefined);
    const stuck = zk.lock('/open', () => zk.setAcl('/open', acl));
    await fails(stuck, 'NoAuth', { outcome: 'unknown', message: /the work was done/ });
  },

  async 'refuses to guard with a lock from another chroot'({ zk, open }) {
    const lock = await (await open({}, '/inner')).lock('/l');
    await fails(() => zk.transaction().guard(lock), 'BadArguments', { detail: /another chroot/ });
  },

  async "passes on the caller's abort, and holds on until the work has ended"({ zk }) {
    const controller = new AbortController();
    await zk.lock('/l', { signal: controller.signal }, async (lock) => {
      controller.abort('stop');
      assert.deepEqual([lock.signal.reason, lock.isHeld], ['stop', true]);
      await fails(zk.lock('/l', NOW), 'NotAvailable');
    });
  },

  async 'probes with a write only if the leader does not confirm a sync'(bench) {
    const [holder, link] = await bench.openLinked({ sessionTimeoutMs: 12_000 });
    await holder.create('/l');
    const lock = await holder.lock('/l');
    const multis = link.count(OpCode.multi);
    const syncs = link.count(OpCode.sync);
    await eventually('two probes', () => link.count(OpCode.sync) >= syncs + 2);
    assert.ok(lock.isHeld);
    assert.equal(link.count(OpCode.multi) > multis, bench.isApache);
  },

  async 'waits for a late renewal on a slow link, instead of reconnecting'(bench) {
    if (bench.isApache) return;
    const [holder, link] = await bench.openLinked({ sessionTimeoutMs: 18_000 });
    const lock = await holder.lock('/l');
    // Renewals are due with 6 s left. On a fast link, the client would reconnect with 3 s left.
    for (const remainingMs of [5000, 2800]) {
      const deliver = link.hold('sessions');
      await eventually('the lease to run down', () => lock.remainingMs < remainingMs);
      deliver();
      await eventually('the renewal', () => lock.remainingMs > remainingMs);
    }
    assert.equal(link.connectionCount, 1);
  },

  async 'admits as many holders as a semaphore has permits'({ zk, open }) {
    const options = { permits: 2 };
    const held = await Promise.all([1, 2].map(() => zk.semaphore('/s', { ...options, ...NOW })));
    assert.match(held[0]?.path ?? '', /^\/s\/leases\/_c_.*-lease-\d{10}$/);
    await fails(zk.semaphore('/s', { ...options, ...NOW }), 'NotAvailable', { path: '/s' });
    await fails(zk.semaphore('/s', { ...options, timeoutMs: 100 }), 'Timeout', { path: '/s' });
    let runs = 0;
    const waits = [zk, await open()].map((it) => it.semaphore('/s', options, () => (runs += 1)));
    await awaitChildCount(zk, '/s/locks', 2);
    await awaitChildCount(zk, '/s/leases', 3);
    assert.equal(runs, 0);
    await held[1]?.release();
    assert.deepEqual((await Promise.all(waits)).sort(), [1, 2]);
    // A contender that hangs while it has the mutex does not hide a free permit.
    await zk.lock('/s/locks');
    await zk.semaphore('/s', { ...options, ...NOW });
  },

  async "does not let a semaphore's waiters block each other"({ zk }) {
    const options = { permits: 1 };
    const held = await zk.semaphore('/s', options);
    const waits = [1, 2].map(() => zk.semaphore('/s', options, () => undefined));
    await awaitChildCount(zk, '/s/leases', 2);
    await zk.delete((await zk.contenders('/s/locks'))[0]?.path ?? '');
    await awaitChildCount(zk, '/s/leases', 3);
    await held.release();
    await Promise.all(waits);
  },

  async 'elects one leader after another'({ zk, open }) {
    const leaders = zk.watchLeader('/e');
    assert.equal(await next(leaders), null);
    const other = await open();
    const term = await other.lead('/e', { id: 'pi1' });
    assert.match(term.path, /-latch-\d{10}$/);
    assert.deepEqual(await next(leaders), { id: 'pi1', path: term.path, token: term.token });
    const standing = zk.lead('/e', { id: 'pi2' });
    await awaitContenders(zk, '/e', 2);
    assert.equal((await next(zk.watchLeader('/e')))?.id, 'pi1');
    await other.close();
    assert.equal((await next(leaders))?.id, 'pi2');
    await (await standing).release();
    assert.equal(await next(leaders), null);
  },

  async "judges a lock by its path's ACL, not by the given one"({ zk, open }) {
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }];
    await zk.create('/kept', '', { acl: [{ scheme: 'world', id: 'anyone', perms: 'crwa' }] });
    const other = await open({ acl });
    for (const call of [() => zk.lock('/kept', { acl }), () => other.lead('/kept')]) {
      await fails(call, 'NoAuth', { path: '/kept', detail: /grants delete to nobody/ });
    }
    assert.deepEqual(await zk.children('/kept'), []);
    await other.lock('/kept/below', () => undefined);
  },
};
