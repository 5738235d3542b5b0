/** What becomes of a holder's calls, and of its session, after it has lost contact. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client, Lock } from '../../../node/client/library/api.ts';
import type { ClientMachine } from '../world/client-machine.ts';
import { Stage } from './stage.ts';

const PATIENT = { timeoutMs: 60_000 };
const REFUSED = { code: 'SessionExpired', outcome: 'not-done' };
const OPEN = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }];

const WRITES: Readonly<Record<string, (zk: Client) => Promise<unknown>>> = {
  set: (zk) => zk.set('/data', 'stale'),
  setAcl: (zk) => zk.setAcl('/data', OPEN),
  delete: (zk) => zk.delete('/data/child'),
  'recursive delete': (zk) => zk.delete('/data', { recursive: true }),
  create: (zk) => zk.create('/data/new'),
  'create with parents': (zk) => zk.create('/data/a/b', '', { parents: true }),
  transaction: (zk) => zk.transaction().set('/data', 'stale').commit(),
  'typed set': (zk) => zk.node('/data/c/d').set('stale'),
  update: (zk) => zk.node('/data').update(() => 'stale'),
};

const ACQUIRE: Readonly<Record<string, (zk: Client) => Promise<Lock>>> = {
  lock: (zk) => zk.lock('/lock'),
  leadership: (zk) => zk.lead('/lock'),
  permit: (zk) => zk.semaphore('/lock', { permits: 1 }),
};

for (const [kind, acquire] of Object.entries(ACQUIRE)) {
  test(`writes that wait for a connection end with the session of a ${kind}`, () =>
    Stage.run(async (stage) => {
      const [zk, machine] = await setUp(stage);
      const lock = await acquire(zk);
      const heal = machine.cutOff();
      for await (const { state } of zk.watchStatus()) if (state === 'disconnected') break;
      assert.ok(lock.isHeld);
      const read = zk.get('/data');
      await Promise.all([assertRefused(zk), stage.advance(12_000).then(heal)]);
      assert.equal((await read)?.text(), 'kept');
    }));
}

test('an update with a slow change ends with the session of its lock', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await setUp(stage);
    const lock = await zk.lock('/lock');
    const change = async (): Promise<string> => {
      await expire(stage, zk, machine);
      await lock.release();
      return 'stale';
    };
    await assert.rejects(zk.node('/data').update(change), REFUSED);
  }));

test('a callback that outlives its session cannot write', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await setUp(stage);
    await zk.join('/group', 'early');
    const work = async (lock: Lock): Promise<void> => {
      await expire(stage, zk, machine);
      assert.equal(lock.isHeld, false);
      await assertRefused(zk);
      await stage.advance(20_000);
      await assertRefused(zk);
      await assert.rejects(zk.transaction().guard(lock).commit(), { code: 'LockLost' });
      await assert.rejects(zk.node('/data').update(String, { guard: lock }), { code: 'LockLost' });
      await zk.join('/group', 'late');
      assert.deepEqual(await zk.children('/group'), ['early', 'late']);
      await (await zk.lock('/other')).release();
    };
    await assert.rejects(zk.lock('/lock', work), (error: Error) => {
      assert.ifError(error.cause);
      return true;
    });
    await zk.set('/data', 'later');
  }));

test('a lost lock that is never released stops writes only until its holder knows', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await setUp(stage);
    const ways: ((lock: Lock) => unknown)[] = [
      (lock) => lock.isHeld,
      (lock) => lock.signal,
      (lock) => lock.release(),
      () => zk.lock('/lock', () => undefined),
      () => stage.advance(2000),
    ];
    for (const learn of ways) {
      const lock = await zk.lock('/lock');
      assert.ok(lock.isHeld);
      await expire(stage, zk, machine);
      await stage.advance(20_000);
      await assertRefused(zk);
      await learn(lock);
      await zk.set('/', 'later');
    }
    const { signal } = await zk.lock('/lock');
    await expire(stage, zk, machine);
    await stage.advance(2000);
    assert.ok(signal.aborted);
    await zk.set('/', 'later');
  }));

test('the writes of a client without locks carry over', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await setUp(stage);
    await zk.semaphore('/lock', { permits: 1 }, () => undefined);
    const expired = expire(stage, zk, machine);
    await stage.advance(8000);
    await Promise.all([zk.set('/data', 'later'), expired]);
  }));

async function setUp(stage: Stage): Promise<[Client, ClientMachine]> {
  const [zk, machine] = await stage.connect(stage.follower, PATIENT);
  await zk.transaction().create('/data', 'kept').create('/data/child').commit();
  return [zk, machine];
}

async function expire(stage: Stage, zk: Client, machine: ClientMachine): Promise<void> {
  const { sessionId } = zk;
  await stage.advance(14_000).then(machine.cutOff());
  await zk.sync();
  assert.notEqual(zk.sessionId, sessionId);
}

async function assertRefused(zk: Client): Promise<void> {
  const checks = Object.entries(WRITES).map(([name, it]) => assert.rejects(it(zk), REFUSED, name));
  await Promise.all(checks);
  const stat = await zk.stat('/data', { sync: true });
  assert.deepEqual([stat?.version, stat?.cversion, stat?.aversion], [0, 1, 0]);
}
