/** Slow links and cards, in virtual time with default timeouts. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import { Boards } from './boards.ts';
import { generateSlowPlan } from './link-plans.ts';
import { run } from './run.ts';
import { ROLE_CHANGES } from './self-care/plans.ts';
import { SLOW_KINDS } from './slow-faults.ts';
import type { SimBoard } from './world/sim-board.ts';
import type { SimClient } from './world/sim-client.ts';

const MB = 1_000_000;

class Trial extends Boards {
  readonly one = this.ensemble.board(1);
  readonly two = this.ensemble.board(2);
  readonly three = this.ensemble.board(3);
  private znodes = 0;

  /** Server 3 leads. */
  static async start(config: readonly string[] = [], observers = 0, plan = {}): Promise<Trial> {
    const trial = new Trial(3, config, { observers, plan });
    for (const board of trial.ensemble.boards) {
      // The buffers are then small enough to fill.
      board.config = { ...board.config, memoryBytes: 128 * 2 ** 20 };
      board.start();
    }
    await trial.runFor(2000);
    assert.equal(trial.leader.sid, 3);
    return trial;
  }

  get leader(): SimBoard {
    return this.ensemble.leader ?? assert.fail('there is no leader');
  }

  get elections(): number {
    return (this.leader.peer?.peer.epoch ?? 0) - 1;
  }

  get timeouts(): number[] {
    return this.ensemble.boards.map((it) => it.peer?.peer.heartbeatTimeout.timeoutMs ?? 0);
  }

  link({ host }: SimBoard) {
    return this.ensemble.network.linkOf(host);
  }

  /** Returns the time that it took. */
  async until(condition: () => boolean, limitMs: number): Promise<number> {
    for (let ms = 0; ms <= limitMs; ms += 50) {
      if (condition()) return ms;
      await this.runFor(50);
    }
    return assert.fail(`not within ${limitMs} ms: ${condition}`);
  }

  async connect({ sid } = this.leader): Promise<SimClient> {
    const client = this.client(sid);
    await this.until(() => client.isConnected, 1000);
    return client;
  }

  write(client: SimClient, count: number, bytes: number): void {
    for (let index = 0; index < count; index += 1) {
      this.znodes += 1;
      const znode = { path: `/${this.znodes}`, data: randomBytes(bytes), acl: OPEN_ACL_UNSAFE };
      client.request({ type: OpCode.create, ...znode, flags: 0, ttlMs: 0 });
    }
  }

  /** Stops server 1, and writes `count` znodes with 4 MB in total. */
  async leaveBehind(count: number): Promise<void> {
    this.one.kill();
    const client = await this.connect();
    this.write(client, count, Math.floor((4 * MB) / count));
    await this.until(() => client.pending === 0, 20_000);
    client.stop();
  }

  /** What the leader reports about server 1. */
  get catchUp(): string {
    return this.three.peer?.boards.view().boards[0]?.catchUp ?? '';
  }
}

for (const kind of SLOW_KINDS) {
  it(`an ensemble keeps serving under ${kind}`, async () => {
    const result = await run(generateSlowPlan(1, 15_000, kind), { linesMax: 60 });
    assert.equal(result.violation, null, result.trace.join('\n'));
    assert.equal(result.faults.get(kind), 1);
  });
}

describe('the heartbeat timeout', () => {
  async function pauseLeader(trial: Trial, how: 'link' | 'process'): Promise<void> {
    for (let round = 0; round < 4; round += 1) {
      const { leader } = trial;
      if (how === 'link') trial.link(leader).pause(1400);
      else leader.freeze(true);
      await trial.runFor(1400);
      leader.thaw();
      await trial.runFor(10_000);
    }
  }

  for (const how of ['link', 'process'] as const) {
    it(`outgrows recurring pauses of the leader's ${how} after one election`, async () => {
      const trial = await Trial.start();
      await pauseLeader(trial, how);
      assert.equal(trial.elections, 1);
    });
  }

  for (const [pullMs, failoverMs] of [
    [2000, 2600],
    [3000, 750],
  ] as const) {
    it(`allows a quick failover after three cable pulls of ${pullMs} ms`, async () => {
      const trial = await Trial.start();
      for (let round = 0; round < 3; round += 1) {
        trial.link(trial.one).pause(pullMs);
        await trial.runFor(pullMs + 3000);
      }
      trial.three.cutPower();
      await trial.until(
        () => trial.one.isServing && trial.ensemble.leader !== undefined,
        failoverMs,
      );
    });
  }

  for (const links of ['the leader', 'all boards']) {
    it(`costs no session if the links of ${links} pause for 4 s every 30 s`, async () => {
      const trial = await Trial.start();
      const { boards } = trial.ensemble;
      const clients = boards.map(({ sid }) => trial.client(sid, 10_000));
      await trial.runFor(1000);
      const sessions = clients.map((it) => it.sessionRecord);
      for (let round = 0; round < 3; round += 1) {
        for (const board of links === 'all boards' ? boards : [trial.leader])
          trial.link(board).pause(4000);
        await trial.runFor(5000);
        for (const client of clients) trial.write(client, 1, 10);
        await trial.runFor(200);
        assert.ok(
          [1, 2, 3].every((it) => trial.leader.peer?.replica.tree.get(`/${3 * round + it}`)),
        );
        await trial.runFor(24_800);
      }
      assert.ok(
        clients.every((it, index) => it.isConnected && it.sessionRecord === sessions[index]),
      );
    });
  }

  it('starts from four intervals if only those are set', async () => {
    const trial = await Trial.start(['picket.heartbeat.intervalMs=500']);
    assert.deepEqual(trial.timeouts, [2000, 2000, 2000]);
  });

  it('stays as zoo.cfg sets it', async () => {
    const trial = await Trial.start(['picket.heartbeat.limitMs=600']);
    await pauseLeader(trial, 'link');
    assert.deepEqual([trial.elections, trial.timeouts], [4, [600, 600, 600]]);
  });

  for (const fault of ['cutPower', 'kill'] as const) {
    it(`does not grow in five failovers: ${fault}`, async () => {
      const trial = await Trial.start();
      for (let round = 0; round < 5; round += 1) {
        const { leader } = trial;
        leader[fault]();
        await trial.until(() => trial.ensemble.leader !== undefined, 750);
        leader.start();
        await trial.runFor(5000);
      }
      assert.deepEqual([trial.elections, trial.timeouts], [5, [600, 600, 600]]);
    });
  }

  it('spreads from a voter to all servers, but not from an observer', async () => {
    const voters = { max: 3, delayMs: 60_000, racks: [] };
    const trial = await Trial.start([], 1, { reconfig: ROLE_CHANGES, voters });
    const raisedAfterPause = async (sid: number): Promise<boolean[]> => {
      trial.link(trial.ensemble.board(sid)).pause(1000);
      await trial.runFor(3000);
      return trial.timeouts.map((ms) => ms > 2000);
    };
    assert.deepEqual(await raisedAfterPause(4), [false, false, false, true]);
    assert.deepEqual(await raisedAfterPause(1), [true, true, true, true]);
  });

  it('still replaces a dead leader on Wi-Fi', async () => {
    const trial = await Trial.start();
    for (const board of trial.ensemble.boards) trial.link(board).medianMs = 45;
    await trial.runFor(60_000);
    trial.leader.cutPower();
    await trial.until(() => trial.ensemble.leader !== undefined, 15_000);
  });
});

describe('a leader with a stalled card', () => {
  it('resigns only once the others can commit without it', async () => {
    const trial = await Trial.start();
    const client = await trial.connect();
    trial.one.kill();
    trial.three.drive.stall(100_000);
    trial.write(client, 1, 10);
    await trial.runFor(15_000);
    assert.deepEqual([trial.leader.sid, trial.elections], [3, 0]);
    assert.match(trial.three.peer?.boards.view().boards[2]?.failoverRisk ?? '', /disk is stalled/);
    trial.one.start();
    await trial.runFor(12_000);
    trial.write(client, 1, 10);
    await trial.until(() => (trial.ensemble.leader?.sid ?? 3) !== 3, 1000);
  });

  for (const isIdle of [true, false]) {
    it(`stays if the other cards stall a little later${isIdle ? ', with no write' : ''}`, async () => {
      const trial = await Trial.start();
      const client = await trial.connect();
      trial.three.drive.stall(7000);
      trial.write(client, 1, 10);
      await trial.runFor(1700);
      for (const { drive } of [trial.one, trial.two]) drive.stall(7000);
      if (!isIdle) trial.write(client, 1, 10);
      await trial.runFor(10_000);
      assert.equal(trial.elections, 0);
    });
  }
});

for (const areAllSlow of [false, true]) {
  it(`a leader with a slow card ${areAllSlow ? 'stays if all are slow' : 'resigns'}`, async () => {
    const trial = await Trial.start(['syncLimit=2']);
    const client = await trial.connect();
    for (const { drive } of areAllSlow ? trial.ensemble.boards : [trial.three])
      drive.bytesPerMs = 1000;
    trial.write(client, 120, MB / 20);
    for (let second = 0; second < 7; second += 1) {
      if (second === 3) assert.equal(trial.elections, 0);
      trial.write(client, 1, 10);
      await trial.runFor(1000);
    }
    assert.equal(trial.leader.sid === 3, areAllSlow);
  });
}

it('a long copy does not delay the election after its leader has died', async () => {
  const trial = await Trial.start();
  const client = await trial.connect();
  trial.one.kill();
  trial.write(client, 60, MB / 20);
  await trial.runFor(1000);
  trial.link(trial.one).bytesPerMs = 100;
  trial.one.start();
  await trial.runFor(24_000);
  trial.link(trial.three).pause(60_000);
  await trial.until(() => trial.one.peer?.peer.leaderSid === 2, 3000);
});

it('a follower stays if its card stalls one write before all the others', async () => {
  const trial = await Trial.start();
  const client = await trial.connect();
  for (const boards of [[trial.one], [trial.two, trial.three]]) {
    for (const { drive } of boards) drive.stall(boards.length === 1 ? 27_000 : 25_000);
    trial.write(client, 1, 10);
    await trial.runFor(500);
  }
  await trial.until(() => client.pending === 0, 26_000);
  await trial.runFor(3000);
  assert.ok((trial.one.peer?.roleMs ?? 0) > 25_000);
});

describe('a learner that is syncLimit behind', () => {
  /** The learner needs 30 s for what the others commit at once. */
  async function fallBehind(trial: Trial, board: SimBoard, device: 'link' | 'card') {
    const [writer, client] = [await trial.connect(), await trial.connect(board)];
    (device === 'link' ? trial.link(board) : board.drive).bytesPerMs = 100;
    trial.write(writer, 30, MB / 10);
    await trial.runFor(9000);
    assert.ok(client.isConnected);
    return client;
  }

  for (const [role, sid, device] of [
    ['follower', 1, 'link'],
    ['follower', 1, 'card'],
    ['observer', 4, 'link'],
  ] as const) {
    it(`keeps its link, but no clients until it has caught up: ${role}, ${device}`, async () => {
      const trial = await Trial.start([], 1);
      const board = trial.ensemble.board(sid);
      const client = await fallBehind(trial, board, device);
      await trial.until(() => !client.isConnected, 3000);
      await trial.runFor(1000);
      const views = () => [trial.three, trial.two, board].map((it) => it.peer?.boards.view());
      for (const view of views()) assert.match(view?.boards[sid - 1]?.catchUp ?? '', /far behind/);
      const isSpare = role === 'observer';
      assert.deepEqual(
        views().map((it) => it?.boards[1]?.isSpare),
        [isSpare, isSpare, null],
      );
      assert.equal(views()[0]?.boards[sid - 1]?.isSpare, true);
      assert.ok((await trial.until(() => client.isConnected, 60_000)) > 15_000);
      assert.ok(board.peer?.replica.tree.get('/30'));
      assert.ok((board.peer?.roleMs ?? 0) > 30_000, 'it was dropped');
      await trial.runFor(2000);
      for (const view of views())
        assert.deepEqual([view?.mayFail, view?.boards[sid - 1]?.catchUp], [1, undefined]);
    });
  }

  for (const isNeeded of [false, true]) {
    it(`is ${isNeeded ? 'kept if needed, although' : 'dropped if'} it ignores the notice`, async () => {
      const trial = await Trial.start();
      const zab = trial.one.peer?.peer ?? assert.fail();
      const step = zab.step.bind(zab);
      zab.step = (nowMs, input) =>
        input.type === 'notification' && input.notification.lagsBehind ? [] : step(nowMs, input);
      await fallBehind(trial, trial.one, 'link');
      if (isNeeded) trial.two.cutPower();
      await trial.runFor(8000);
      assert.deepEqual([trial.one.isServing, trial.elections], [isNeeded, 0]);
    });
  }

  it('takes no clients between a copy and the writes that followed it', async () => {
    const trial = await Trial.start();
    const writer = await trial.connect();
    trial.one.kill();
    trial.write(writer, 40, MB / 20);
    await trial.runFor(1000);
    trial.link(trial.one).bytesPerMs = 100;
    trial.one.start();
    await trial.runFor(2000);
    trial.write(writer, 10, MB / 20);
    await trial.runFor(20_000);
    trial.write(writer, 20, MB / 20);
    await trial.until(() => trial.one.isServing, 15_000);
    assert.ok(trial.one.peer?.peer.isLagging);
    await trial.until(() => trial.one.peer?.peer.isLagging === false, 17_000);
    assert.ok(trial.one.peer.replica.tree.get('/70'));
  });
});

it('large writes on slow links cause no election', async () => {
  const trial = await Trial.start();
  const client = await trial.connect();
  for (const board of [trial.one, trial.two]) trial.link(board).bytesPerMs = 80 * board.sid;
  trial.write(client, 3, MB);
  client.request({ type: OpCode.sync, path: '/' });
  await trial.until(() => trial.one.peer?.replica.tree.get('/3') !== undefined, 45_000);
  assert.deepEqual([trial.elections, trial.timeouts], [0, [600, 600, 600]]);
  assert.ok((trial.one.peer?.roleMs ?? 0) > 37_000, 'the slower follower was dropped');
});

describe('catching up for twice initLimit', () => {
  /** More than the leader keeps for a DIFF. */
  const MANY = 1100;

  for (const device of ['link', 'card'] as const) {
    for (const isNeeded of [false, true]) {
      it(`takes one copy with a slow ${device}${isNeeded ? ', if the quorum needs it' : ''}`, async () => {
        const trial = await Trial.start();
        const { one, two } = trial;
        await trial.leaveBehind(MANY);
        if (isNeeded) two.cutPower();
        (device === 'link' ? trial.link(one) : one.drive).bytesPerMs = 100;
        await trial.runFor(1000);
        one.start();
        await trial.runFor(22_000);
        const progress = device === 'link' ? /[45]\d % sent, 0 %/ : /100 % sent, [2-6]\d % stored/;
        assert.match(trial.catchUp, progress);
        trial.link(one).pause(2000);
        await trial.until(() => one.isServing, 28_000);
        assert.equal(trial.catchUp, '');
      });
    }
  }

  it('stores a long DIFF in one attempt', async () => {
    const trial = await Trial.start();
    await trial.leaveBehind(5);
    trial.one.drive.bytesPerMs = 120;
    trial.one.start();
    await trial.runFor(23_000);
    assert.match(trial.catchUp, /^copying the latest transactions: [5-9]\d %$/);
    await trial.until(() => trial.one.isServing, 60_000);
  });

  it('says so if the writes meanwhile exceed the buffer, and ends without them', async () => {
    const trial = await Trial.start();
    await trial.leaveBehind(MANY);
    trial.link(trial.one).bytesPerMs = 100;
    trial.one.start();
    await trial.runFor(2000);
    const client = await trial.connect();
    for (let count = 0; count < 12; count += 1)
      client.request({ type: OpCode.setData, path: '/', data: Buffer.alloc(MB), version: -1 });
    await trial.until(() => /failed: writes during the copy exceeded/.test(trial.catchUp), 10_000);
    await trial.until(() => trial.one.isServing, 90_000);
  });

  it('ends if the card stops, and says so', async () => {
    const trial = await Trial.start();
    await trial.leaveBehind(MANY);
    trial.one.drive.bytesPerMs = 100;
    trial.one.start();
    await trial.runFor(10_000);
    trial.one.drive.stall(100_000);
    await trial.until(() => /failed: no progress for 20\d{3} ms/.test(trial.catchUp), 21_000);
  });
});
