/** Writes whose server falls silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

for (const role of ['leader', 'follower'] as const) {
  test(`writes get their results in order within 2 s of the death of their ${role}`, () =>
    Stage.run(async (stage) => {
      const board = stage[role];
      const [zk, machine] = await stage.connect(board);
      const versions: number[] = [];
      const write = async () => versions.push((await zk.set('/', '')).version);
      machine.cutOff([board], 'replies');
      const applied = [write(), assert.rejects(zk.set('/none', ''), { code: 'NoNode' }), write()];
      await stage.advance(100);
      board.cutPower();
      assert.ok((await stage.measure(Promise.all([...applied, write(), write()]))) < 1900);
      assert.deepEqual(versions, [1, 2, 3, 4]);
    }));
}

test('a resent write does not get the rights of a later login', () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.follower, { login: { user: 'ana', password: 'a' } });
    stage.follower.cutPower();
    const acl = [{ scheme: 'auth', id: '', perms: 'ra' }];
    await Promise.all([zk.create('/own', '', { acl }), zk.login({ user: 'bob', password: 'b' })]);
    assert.equal((await zk.getAcl('/own')).acl.length, 1);
  }));

test('a sequential create that is lost twice keeps its place', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await stage.connect(stage.follower);
    const create = (name: string) => zk.create(`/${name}`, '', { sequential: true });
    machine.cutOff([stage.follower], 'replies');
    const applied = zk.set('/', '');
    await stage.advance(100);
    stage.follower.cutPower();
    const first = create('first');
    await applied;
    machine.cutOff(stage.ensemble.boards.filter(({ host }) => zk.server?.startsWith(host.address)));
    for await (const { state } of zk.watchStatus()) if (state === 'disconnected') break;
    const [a, b] = await Promise.all([first, create('second')]);
    assert.ok(a.stat.czxid < b.stat.czxid);
  }));

test('slow flushes do not delay the failover', () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.follower);
    for (let round = 0; round < 10; round += 1) {
      for (const { drive } of stage.ensemble.boards) drive.stall(200);
      await zk.set('/', '');
    }
    stage.follower.cutPower();
    assert.ok((await stage.measure(zk.set('/', ''))) < 2000);
  }));

test("a write is not resent after its caller's deadline", () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.follower);
    stage.follower.cutPower();
    await assert.rejects(zk.set('/', '', { timeoutMs: 1000 }), { outcome: 'unknown' });
    assert.equal((await zk.set('/', '')).version, 1);
  }));

test('the outcome stays unknown on a server that got the write in a snapshot', () =>
  Stage.run(async (stage) => {
    const { leader, follower, ensemble } = stage;
    const [zk, machine] = await stage.connect(leader);
    follower.cutPower();
    follower.replaceCard(null);
    machine.cutOff(
      ensemble.boards.filter((it) => it !== follower),
      'replies',
    );
    const failed = assert.rejects(zk.set('/', ''), { code: 'ConnectionLoss', outcome: 'unknown' });
    const [other] = await stage.connect(leader);
    await Promise.all(Array.from({ length: 1100 }, () => other.delete('/none')));
    follower.start();
    await failed;
    assert.equal((await zk.stat('/'))?.version, 1);
  }));

test('a write that ends each connection is sent only twice', () =>
  Stage.run(
    async (stage) => {
      const [zk] = await stage.connect(stage.leader);
      const { lastZxid = 0 } = stage.leader.peer?.replica.tree ?? {};
      const write = zk.set('/', new Uint8Array(100_000));
      await assert.rejects(write, { code: 'ConnectionLoss', outcome: 'not-done' });
      assert.equal(stage.leader.peer?.replica.tree.lastZxid, lastZxid + 2, 'two fences');
    },
    new Boards(1, ['jute.maxbuffer=65536']),
  ));

test('a write that two lost leaders have received does not reach a third', () =>
  Stage.run(
    async (stage) => {
      const { boards, network } = stage.ensemble;
      const observer = stage.ensemble.board(4);
      const [zk] = await stage.connect(observer);
      network.linkOf(observer.host).bytesPerMs = 100;
      const failed = assert.rejects(zk.set('/', new Uint8Array(100_000)), { outcome: 'unknown' });
      await stage.advance(700);
      for (let round = 0; round < 2; round += 1) {
        await stage.advance(800);
        stage.leader.kill();
        for (const board of boards) board.start();
      }
      await failed;
      assert.equal((await zk.stat('/', { sync: true }))?.version, 0);
    },
    new Boards(3, [], { observers: 1 }),
  ));

test("a dead holder's lock passes on within a second of its timeout", () =>
  Stage.run(async (stage) => {
    const cases = [
      ['leader', 'leader'],
      ['follower', 'leader'],
      ['follower', 'follower'],
    ] as const;
    for (const [own, dead] of cases) {
      const [holder, machine] = await stage.connect(stage[own], { sessionTimeoutMs: 4000 });
      const [rival] = await stage.connect(stage.leader);
      await holder.lock('/lock');
      const taken = rival.lock('/lock', () => undefined);
      await stage.advance(3000);
      const board = stage[dead];
      machine.freeze();
      board.cutPower();
      const takeoverMs = await stage.measure(taken);
      assert.ok(takeoverMs > 4000 && takeoverMs < 5000, `${own}, ${dead}: ${takeoverMs} ms`);
      board.start();
      await stage.advance(2000);
    }
  }));
