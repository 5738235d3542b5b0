/** Scripted faults, as an application sees them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAP_MS } from '../../../node/core/zab/adaptive-timeout.ts';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

/** The simulated kernel retransmits only half of what a closed socket has left. */
const ROUNDS = 5;

test('an abandoned write does not overwrite a later one after an election', () =>
  Stage.run(async (stage) => {
    for (let round = 0; round < ROUNDS; round += 1) {
      const [zk, machine] = await stage.connect(stage.follower);
      const heal = machine.cutOff([stage.follower]);
      await assert.rejects(zk.set('/', 'old', { timeoutMs: 100 }), { outcome: 'unknown' });
      await zk.sync();
      await zk.set('/', 'new');
      await healAfterElection(stage, heal);
      assert.equal((await zk.get('/', { sync: true }))?.text(), 'new');
    }
  }));

test('an abandoned contender does not appear after an election', () =>
  Stage.run(async (stage) => {
    for (let round = 0; round < ROUNDS; round += 1) {
      const [zk, machine] = await stage.connect(stage.follower);
      const heal = machine.cutOff([stage.follower]);
      const options = { ephemeral: true, sequential: true, timeoutMs: 100 };
      await assert.rejects(zk.create('/lock-', '', options), { outcome: 'unknown' });
      await zk.sync();
      await healAfterElection(stage, heal);
      assert.deepEqual(await zk.children('/', { sync: true }), ['zookeeper']);
    }
  }));

test('a client keeps the shortest timeout that its session has had', () =>
  Stage.run(async (stage) => {
    const board = stage.leader;
    const [zk] = await stage.connect(board);
    for (const maxSessionTimeoutMs of [6000, 40_000]) {
      board.kill();
      board.config = { ...board.config, maxSessionTimeoutMs };
      board.start();
      await zk.sync();
      assert.equal(zk.sessionTimeoutMs, 6000);
    }
  }, new Boards(1)));

test('a holder that wakes without its network knows whether it has slept too long', () =>
  Stage.run(async (stage) => {
    const [zk, machine] = await stage.connect(stage.leader);
    const lock = await zk.lock('/lock');
    machine.cutOff();
    for (const sleepMs of [1000, 15_000]) {
      const wake = machine.freeze(true);
      await stage.advance(sleepMs);
      wake();
      assert.equal(lock.isHeld, sleepMs === 1000);
    }
  }, new Boards(1)));

test('watches and caches follow a wiped server that repeats its zxids', () =>
  Stage.run(async (stage) => {
    const board = stage.leader;
    const seed = async (value: string): Promise<number[]> => {
      const [seeder] = await stage.connect(board);
      const { stat } = await seeder.create('/value', value);
      return [stat.mzxid, (await seeder.lead('/election', { id: value })).token];
    };
    const zxids = await seed('old');
    const [zk] = await stage.connect(board);
    const [values, leaders] = [zk.node('/value').watch(), zk.watchLeader('/election')];
    const changes = (await zk.cache('/value')).changes();
    const next = async () => [
      (await values.next()).value?.value,
      (await leaders.next()).value?.id,
      (await changes.next()).value?.current?.text(),
    ];
    assert.deepEqual(await next(), ['old', 'old', 'old']);
    await zk.set('/', 'a zxid that keeps the client away until it gives up its session');
    board.cutPower();
    board.replaceCard(null);
    board.start();
    assert.deepEqual(await seed('new'), zxids);
    assert.deepEqual(await next(), ['new', 'new', 'new']);
  }, new Boards(1)));

test('holders on the followers keep their locks while a hung leader is replaced slowly', () =>
  Stage.run(
    async (stage) => {
      const locks = [];
      for (let index = 0; index < 12; index += 1) {
        const [zk] = await stage.connect(stage.follower);
        locks.push(await zk.lock(`/lock-${index}`));
        await stage.advance(140);
      }
      stage.leader.freeze();
      await stage.advance(8000);
      assert.deepEqual(
        locks.filter((it) => !it.isHeld).map((it) => it.path),
        [],
      );
    },
    new Boards(3, [`picket.heartbeat.limitMs=${CAP_MS}`]),
  ));

test('an idle client leaves a dead server after its next ping', () =>
  Stage.run(async (stage) => {
    const [[zk], [writer]] = [
      await stage.connect(stage.follower),
      await stage.connect(stage.leader),
    ];
    const values = zk.node('/watched').watch();
    await values.next();
    stage.follower.cutPower();
    await writer.create('/watched');
    assert.ok((await stage.measure(values.next())) < 3500);
  }));

test('a client connects past dead servers within a short timeout', () =>
  Stage.run(async (stage) => {
    for (const board of stage.ensemble.boards)
      await stage.connect(board, { sessionTimeoutMs: 40_000, timeoutMs: 1000 });
  }));

async function healAfterElection(stage: Stage, heal: () => void): Promise<void> {
  await stage.advance(200);
  stage.leader.transferLeadership();
  await stage.advance(500);
  heal();
  await stage.advance(2000);
}
