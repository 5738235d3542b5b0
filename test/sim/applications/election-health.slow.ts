/** Elections that follow the health of boards, and the application's own check. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client, LeadOptions } from '../../../node/client/library/api.ts';
import { isError } from '../../../node/client/library/errors.ts';
import { delay } from '../../../node/client/session/environment.ts';
import { createFinding } from '../../helpers/boards/fake-board.ts';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

const PUMP = '/pump';
const MINUTE_MS = 60_000;
/** A board's fault reaches its contender, which waits for the others to report the same. */
const MOVE_MS = 18_000;
const REASON = 'the processor was too hot';
const HOT = createFinding({ reason: `${REASON}; a remark about the server` });
const CHECKS = { checkIntervalMs: 1000, checkTimeoutMs: 1000 };

/** A contender on each board. It takes half a second to stop its work, and then contends again. */
class Pumps {
  /** The boards that have led, in order. */
  readonly terms: number[] = [];
  readonly messages: string[] = [];
  readonly clients = new Map<number, Client>();
  private readonly stage: Stage;
  private readonly options: (sid: number) => LeadOptions;
  private running = 0;

  static async start(
    stage: Stage,
    options: Pumps['options'] = () => ({ boardHealth: true }),
  ): Promise<Pumps> {
    const pumps = new Pumps(stage, options);
    for (const sid of [1, 2, 3]) await pumps.restart(sid);
    return pumps;
  }

  constructor(stage: Stage, options: Pumps['options']) {
    this.stage = stage;
    this.options = options;
  }

  async restart(sid: number): Promise<void> {
    await this.clients.get(sid)?.close();
    const [zk, machine] = await this.stage.connectFrom(this.stage.ensemble.board(sid));
    this.clients.set(sid, zk);
    const onHealth = (message: string) => this.messages.push(`${sid} ${message}`);
    const contend = async (): Promise<void> => {
      for (;;) {
        await zk
          .lead(PUMP, { id: `${sid}`, onHealth, ...this.options(sid) }, async ({ signal }) => {
            assert.equal(++this.running, 1);
            this.terms.push(sid);
            await new Promise((resolve) => signal.addEventListener('abort', resolve));
            await delay(machine, 500);
            this.running -= 1;
          })
          .catch((error) => assert.ok(isError(error, 'LockLost'), error));
        if (zk.state === 'closed') return;
      }
    };
    contend().catch((error) => assert.equal(zk.state, 'closed', error));
    await this.stage.advance(1000);
  }

  get leader(): number {
    return this.terms.at(-1) ?? 0;
  }

  setHot(...sids: number[]): void {
    for (const { sid, sensors } of this.stage.ensemble.boards)
      sensors.findings = sids.includes(sid) ? [HOT] : [];
  }
}

for (const access of ['open', 'closed']) {
  test(`work leaves a degraded board of an ensemble that is ${access}, and stays away`, () =>
    Stage.run(
      async (stage) => {
        const pumps = await Pumps.start(stage);
        const [observer] = await stage.connectFrom(stage.leader);
        const seen: unknown[] = [];
        void (async () => {
          for await (const leader of observer.watchLeader(PUMP)) seen.push(leader?.id);
        })();
        pumps.setHot(1, 2);
        await stage.advance(MOVE_MS);
        assert.deepEqual(pumps.terms, [1, 3]);
        pumps.setHot();
        await stage.advance(MOVE_MS);
        assert.deepEqual(seen, ['1', '3']);
        assert.deepEqual(pumps.messages.toSorted(), [
          '1 healthy again',
          `1 standing back: ${REASON}`,
          `1 stepping down: ${REASON}`,
          '2 healthy again',
          `2 standing back: ${REASON}`,
        ]);
      },
      new Boards(3, [`picket.access=${access}`]),
    ));
}

test('work stays when all boards sag, also 10 s apart and through an election', () =>
  Stage.run(async (stage) => {
    const pumps = await Pumps.start(stage);
    pumps.setHot(1);
    await stage.advance(10_000);
    pumps.setHot(1, 2, 3);
    await stage.advance(MOVE_MS);
    const restarted = stage.ensemble.board(2);
    restarted.kill();
    await stage.advance(20_000);
    restarted.start();
    await stage.advance(MOVE_MS);
    assert.deepEqual(pumps.terms, [1]);
    assert.match(pumps.messages.join(), /1 still leading, because no healthy contender waits/);
    await pumps.clients.get(1)?.close();
    await stage.advance(1000);
    assert.equal(pumps.terms.length, 2);
  }));

test('an unhealthy contender passes its turn on, even if it has had no time to move back', () =>
  Stage.run(async (stage) => {
    const [[holder], [sick], [healthy]] = [
      await stage.connect(stage.leader),
      await stage.connect(stage.leader),
      await stage.connect(stage.leader),
    ];
    const held = await holder.lead(PUMP);
    const first = sick.lead(PUMP, { check: () => false }).then(() => 'sick');
    await stage.advance(100);
    const second = healthy.lead(PUMP).then(() => 'healthy');
    await stage.advance(100);
    await held.release();
    assert.equal(await Promise.race([first, second]), 'healthy');
  }));

test('a halted board is left, but not a server that restarts, nor without the option', () =>
  Stage.run(async (stage) => {
    const pumps = await Pumps.start(stage, (sid) => ({ boardHealth: sid !== 2 }));
    const board = stage.ensemble.board(1);
    for (const end of ['stop', 'kill'] as const) {
      board[end]();
      await stage.advance(MOVE_MS);
      board.start();
      await stage.advance(3000);
    }
    assert.deepEqual([pumps.terms, pumps.messages], [[1], []]);
    stage.ensemble.board(2).sensors.findings = [HOT];
    board.setTemperature(109);
    await stage.advance(MOVE_MS + 5000);
    assert.equal(board.peer?.role, 'looking');
    assert.deepEqual(pumps.terms, [1, 2]);
  }));

test('work moves once while a board flaps for ten minutes', () =>
  Stage.run(async (stage) => {
    const pumps = await Pumps.start(stage);
    for (let minutes = 0; minutes < 10; minutes += 1) {
      pumps.setHot(1);
      await stage.advance(MINUTE_MS / 2);
      pumps.setHot();
      await stage.advance(MINUTE_MS / 2);
    }
    assert.deepEqual(pumps.terms, [1, 2]);
  }));

test('work that heats its board moves ever more rarely, also across restarts', () =>
  Stage.run(async (stage) => {
    const pumps = await Pumps.start(stage);
    /** Lets time pass on the boards' clocks. The contenders are away meanwhile. */
    const movesAfter = async (minutes: number): Promise<boolean> => {
      pumps.setHot();
      for (const zk of pumps.clients.values()) await zk.close();
      for (const board of stage.ensemble.boards) board.jumpClock(minutes * MINUTE_MS);
      await stage.advance(2000);
      for (const sid of [1, 2, 3]) await pumps.restart(sid);
      pumps.setHot(1);
      await stage.advance(MOVE_MS);
      return pumps.leader !== 1;
    };
    assert.ok(await movesAfter(0));
    for (const minutes of [10, 20, 40, 80, 160, 320, 360, 360]) {
      assert.ok(!(await movesAfter(minutes - 2)), `moved before ${minutes} minutes`);
      assert.ok(await movesAfter(2), `stayed after ${minutes} minutes`);
    }
    assert.match(pumps.messages.join(), /has moved recently: .*; it may move again in 2 minutes/);
    assert.ok(await movesAfter(2 * 360));
    assert.ok(await movesAfter(10), 'the wait does not start again after a quiet time');
    assert.ok(!(await movesAfter(-500_000)));
    assert.match(pumps.messages.at(-1) ?? '', /it may move again in 20 minutes/);
    await pumps.clients.get(1)?.delete(`${PUMP}/last-move`);
    await stage.advance(3000);
    assert.equal(pumps.leader, 2);
  }));

test('a check that keeps failing is left at once, even after a recent move', () =>
  Stage.run(async (stage) => {
    const checks = new Map<number, () => unknown>();
    const pumps = await Pumps.start(stage, (sid) => {
      return { ...CHECKS, boardHealth: true, check: () => checks.get(sid)?.() };
    });
    pumps.setHot(1);
    await stage.advance(MOVE_MS);
    pumps.setHot();
    const failures = [() => false, () => assert.fail('secret'), () => new Promise(() => {})];
    for (const failure of failures) {
      const { leader } = pumps;
      checks.clear();
      checks.set(leader, failure);
      await stage.advance(9000);
      assert.notEqual(pumps.leader, leader);
      const twins = await pumps.clients.get(1)?.cache(PUMP);
      const texts = twins?.all().map((it) => it.text());
      assert.ok(texts?.includes(`${leader} (unhealthy: its check has failed)`), `${texts}`);
    }
    const causes = pumps.messages.filter((it) => /stepping down: its/.test(it));
    assert.deepEqual(
      causes.map((it) => it.split(': ').at(-1)),
      ['it returned false', 'secret', 'it took longer than 1 s'],
    );
  }));

test('a check that fails twice in a row moves nothing, and causes one write', () =>
  Stage.run(async (stage) => {
    let calls = 0;
    const pumps = await Pumps.start(stage, (sid) => {
      return { ...CHECKS, check: () => sid !== 1 || calls++ % 3 === 0 };
    });
    await stage.advance(5000);
    const { tree } = stage.leader.peer?.replica ?? assert.fail();
    const { lastZxid } = tree;
    await stage.advance(MINUTE_MS);
    assert.deepEqual([pumps.terms, tree.lastZxid], [[1], lastZxid]);
  }));

test('a check that fails only in the leader does not keep the work circling', () =>
  Stage.run(async (stage) => {
    const pumps = await Pumps.start(stage, () => ({ ...CHECKS, check: (it) => !it.isLeader }));
    await stage.advance(5 * MINUTE_MS);
    assert.deepEqual(pumps.terms, [1, 2, 3, 1, 2, 3, 1, 2]);
  }));

test('a leader that steps down holds until it releases, and other clients are healthy', () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.leader);
    const term = await zk.lead(PUMP, { ...CHECKS, check: () => false });
    await stage.advance(10_000);
    assert.ok(!term.signal.aborted);
    for (const name of ['_c_curator-latch-', 'kazoo__lock__']) {
      const current = name.startsWith('_c_') ? term : await zk.lead(PUMP, { check: () => false });
      const other = await zk.create(`${PUMP}/${name}`, '', {
        ...{ ephemeral: true, sequential: true, protected: false },
      });
      await stage.advance(20_000);
      assert.equal(current.signal.reason?.reason, 'unhealthy');
      await zk.transaction().guard(current).set('/', 'stopped').commit();
      await current.release();
      await zk.delete(other.path);
    }
  }));

test('a lone contender reports its check before its term begins', () =>
  Stage.run(async (stage) => {
    const [zk] = await stage.connect(stage.leader);
    const said: string[] = [];
    await zk.lead(PUMP, { check: () => false, onHealth: (it) => said.push(it) }, () => undefined);
    assert.deepEqual(said, ['unhealthy: its check has failed: it returned false']);
  }));

test('a failing onHealth is reported, and delays nothing', () =>
  Stage.run(async (stage) => {
    const errors: Error[] = [];
    const [zk] = await stage.connect(stage.leader, { onError: (it) => errors.push(it) });
    const onHealth = () => (errors.length === 0 ? assert.fail() : Promise.reject(new Error()));
    const term = await zk.lead(PUMP, { ...CHECKS, check: () => null, onHealth });
    void zk.lead(PUMP);
    await stage.advance(5000);
    assert.deepEqual([term.signal.aborted, errors.length], [true, 2]);
  }));

test('an ACL without the permission to write is reported once', () =>
  Stage.run(async (stage) => {
    const errors: string[] = [];
    const [zk] = await stage.connect(stage.leader, { onError: (it) => errors.push(it.message) });
    const acl = [{ scheme: 'world', id: 'anyone', perms: 'cdr' }];
    const term = await zk.lead(PUMP, { ...CHECKS, acl, check: (it) => !it.isLeader });
    await stage.advance(MINUTE_MS);
    assert.ok(term.isHeld);
    assert.equal(errors.length, 1);
    assert.match(errors.join(), /its check has failed: .* grant "cdrw"/);
  }));
