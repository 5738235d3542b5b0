/** Complete servers on boards that overheat, lose voltage, recover and fail again. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { BoardView, EnsembleView } from '../../node/core/boards/board-report.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { findingOf } from '../helpers/boards/fake-board.ts';
import { Boards } from './boards.ts';
import { boardPlanOf } from './plan.ts';
import { run } from './run.ts';
import { sharedPlanOf } from './shared-plans.ts';
import type { SimBoard } from './world/sim-board.ts';

const CREATE = {
  type: OpCode.create,
  path: '/z',
  data: null,
  acl: [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }],
  flags: 0,
  ttlMs: 0,
} as const;
const HOT = findingOf({ reason: 'the processor was at 82 °C' });
const TOO_HOT = findingOf({ ...HOT, action: 'halt', asksFirst: true });

class Cluster {
  readonly boards: Boards;

  private constructor(participants: number, config: readonly string[], isWithoutKey: boolean) {
    this.boards = new Boards(participants, config, { isWithoutKey });
  }

  static async of(
    participants: number,
    config: readonly string[] = [],
    isWithoutKey = false,
  ): Promise<Cluster> {
    const cluster = new Cluster(participants, config, isWithoutKey);
    for (const board of cluster.all) board.start();
    await cluster.boards.runFor(5000);
    assert.notEqual(cluster.leader, undefined);
    return cluster;
  }

  get all(): readonly SimBoard[] {
    return this.boards.ensemble.boards;
  }

  get leader(): SimBoard {
    const { leader } = this.boards.ensemble;
    assert.ok(leader !== undefined, 'there is a leader');
    return leader;
  }

  get followers(): readonly SimBoard[] {
    return this.all.filter((board) => board !== this.leader && board.isServing);
  }

  get serving(): number {
    return this.all.filter((board) => board.isServing).length;
  }

  async after(ms: number): Promise<void> {
    await this.boards.runFor(ms);
  }

  /** A board's view of itself. */
  own(board: SimBoard): BoardView {
    const own = this.view(board).boards.find(({ sid }) => sid === board.sid);
    assert.ok(own !== undefined);
    return own;
  }

  ups(status: string, percent: number): void {
    for (const { sensors } of this.all) sensors.ups = { status, percent };
  }

  /** Asserts that no server halts or serves for this long. */
  async staysDown(ms: number): Promise<void> {
    const halts = (): number => this.all.flatMap((board) => board.halts).length;
    const before = halts();
    for (let passedMs = 0; passedMs < ms; passedMs += 1000) {
      await this.after(1000);
      assert.deepEqual([this.serving, halts()], [0, before], `after ${passedMs} ms`);
    }
  }

  view(viewer: SimBoard): EnsembleView {
    assert.ok(viewer.peer !== null, `server ${viewer.sid} is running`);
    return viewer.peer.boards.view();
  }
}

/** A board's role, health and reason in another board's view. */
function statusIn(view: EnsembleView, { sid }: SimBoard): (string | null | undefined)[] {
  const board = view.boards.find((other) => other.sid === sid);
  return [board?.role, board?.health, board?.reason];
}

function overrideOf(signal: string): string {
  const key = `picket.fault.${signal}=degrade`;
  return `If the sensor is wrong, set ${key} in zoo.cfg and restart the server`;
}

function first(boards: readonly SimBoard[]): SimBoard {
  const [board] = boards;
  assert.ok(board !== undefined);
  return board;
}

describe('failing boards', () => {
  it('a hot leader transfers leadership and follows, and every server reports why', async () => {
    const cluster = await Cluster.of(3);
    const hot = cluster.leader;
    hot.sensors.findings = [HOT];
    await cluster.after(5000);
    assert.notEqual(cluster.leader, hot);
    assert.equal(cluster.serving, 3);
    for (const board of cluster.all) {
      const view = cluster.view(board);
      assert.deepEqual(statusIn(view, hot), ['following', 'degraded', HOT.reason]);
      assert.deepEqual([view.leaderSid, view.mayFail], [cluster.leader.sid, 1]);
    }
  });

  it('a board in another failure domain leads next', async () => {
    const domains = ['a', 'b', 'b', 'a', 'b'].map(
      (rack, i) => `picket.domain.${i + 1}=rack=${rack}`,
    );
    for (const hot of [2, 4]) {
      const cluster = await Cluster.of(5, domains);
      for (; cluster.leader.sid !== hot; await cluster.after(1000)) cluster.leader.handOver();
      cluster.leader.sensors.findings = [HOT];
      await cluster.after(5000);
      const racks = domains.map((line) => line.at(-1));
      assert.notEqual(racks[cluster.leader.sid - 1], racks[hot - 1], `after ${hot}`);
    }
  });

  it('no board of three may halt for heat, but one of five may', async () => {
    const three = await Cluster.of(3);
    const hot = first(three.followers);
    hot.sensors.findings = [TOO_HOT];
    await three.after(60_000);
    assert.deepEqual([three.serving, hot.halts.length], [3, 0]);

    const five = await Cluster.of(5);
    const [one, other] = five.followers;
    assert.ok(one !== undefined && other !== undefined);
    one.sensors.findings = [TOO_HOT];
    other.sensors.findings = [TOO_HOT];
    await five.after(10_000);
    const halts = [one, other].flatMap((board) => board.halts);
    assert.deepEqual(halts, [{ exitCode: 26, reason: TOO_HOT.reason }]);
    const gone = one.halts.length > 0 ? one : other;
    const view = five.view(five.leader);
    assert.deepEqual(
      [statusIn(view, gone), view.mayFail],
      [['waiting', 'failed', TOO_HOT.reason], 1],
    );
  });

  it('report why they halted, even without the cluster key', async () => {
    const cluster = await Cluster.of(5, [], true);
    const [hot, broken] = cluster.followers;
    assert.ok(hot !== undefined && broken !== undefined);
    hot.sensors.findings = [TOO_HOT];
    while (hot.halts.length === 0) await cluster.after(50);
    await cluster.after(500);
    const gone = ['offline', 'failed', TOO_HOT.reason];
    for (const viewer of cluster.followers)
      assert.deepEqual(statusIn(cluster.view(viewer), hot), gone);
    broken.drive.failAfter(0, 'EIO');
    cluster.boards.client(cluster.leader.sid).request(CREATE);
    while (broken.halts.length === 0) await cluster.after(50);
    await cluster.after(500);
    const [role, health, reason] = statusIn(cluster.view(cluster.leader), broken);
    assert.deepEqual([role, health], ['offline', 'failed']);
    assert.match(reason ?? '', /^its disk has failed: /);
  });

  it('the ensemble keeps serving when all boards are hot', async () => {
    const cluster = await Cluster.of(3);
    for (const board of cluster.all) board.sensors.findings = [TOO_HOT];
    await cluster.after(30_000);
    assert.equal(cluster.serving, 3);
    cluster.leader.kill();
    await cluster.after(5000);
    assert.equal(cluster.serving, 2, 'a degraded board leads if no healthy one exists');
  });

  it('a critically hot board halts immediately, and does not vote until it has recovered', async () => {
    const cluster = await Cluster.of(3);
    const hot = first(cluster.followers);
    hot.heat(106);
    while (hot.halts.length === 0) await cluster.after(50);
    await cluster.after(500);
    const reason = "the processor was at 106 °C, close to the board's thermal shutdown";
    assert.deepEqual(hot.halts, [{ exitCode: 26, reason }]);
    assert.deepEqual(statusIn(cluster.view(cluster.leader), hot), ['offline', 'failed', reason]);
    await cluster.after(20_000);
    assert.deepEqual([hot.isRunning, hot.isServing], [true, false]);
    const waits = `waiting for the board to recover: ${reason}. ${overrideOf('heat')}`;
    assert.deepEqual(statusIn(cluster.view(hot), hot), ['waiting', 'failed', waits]);
    hot.heat(50);
    await cluster.after(20_000);
    assert.equal(hot.isServing, false, 'the board must stay healthy before it rejoins');
    await cluster.after(50_000);
    assert.equal(hot.isServing, true);
    assert.equal(hot.halts.length, 1);
  });

  it('the rejoin backoff doubles after a repeated fault', async () => {
    const cluster = await Cluster.of(3);
    const weak = first(cluster.followers);
    const waits: number[] = [];
    for (let time = 0; time < 3; time += 1) {
      weak.heat(106);
      await cluster.after(6000);
      weak.heat(50);
      let waitedMs = 0;
      for (; !weak.isServing; waitedMs += 500) await cluster.after(500);
      waits.push(waitedMs);
    }
    const [once = 0, twice = 0, thrice = 0] = waits;
    assert.ok(twice >= once + 1500 && thrice >= twice + 3000, waits.join(', '));
  });

  it('a board rejoins immediately, and stays, if the others have no quorum without it', async () => {
    const cluster = await Cluster.of(3);
    const hot = first(cluster.followers);
    hot.heat(106);
    await cluster.after(6000);
    hot.heat(88);
    assert.equal(hot.isServing, false);
    const away = first(cluster.followers);
    away.cutPower();
    await cluster.after(12_000);
    assert.equal(cluster.serving, 2);
    assert.equal(hot.halts.length, 1, 'the board does not halt again for a past fault');
    away.start();
    await cluster.after(100_000);
    assert.equal(cluster.serving, 3, 'the board stays in the ensemble');
  });

  it('a board waits for a fixed time after SIGPWR, since no sensor reports recovery', async () => {
    const cluster = await Cluster.of(3);
    const weak = first(cluster.followers);
    weak.failStop();
    await cluster.after(6000);
    assert.deepEqual([weak.isRunning, weak.isServing], [true, false]);
    await cluster.after(7000);
    assert.equal(weak.isServing, true);
  });

  it('never break the quorum, under random heat and voltage faults', async () => {
    const { violation, trace, faults } = await run(boardPlanOf(2, 300_000), { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.ok((faults.get('heat') ?? 0) > 0);
  });
});

describe('a critical reading on all boards', () => {
  const heat = (cluster: Cluster, celsius: number): void => {
    for (const board of cluster.all) board.heat(celsius);
  };
  const CAUSES: readonly (readonly [
    name: string,
    signal: string,
    begin: (cluster: Cluster) => void,
  ])[] = [
    ['106 °C', 'heat', (cluster) => heat(cluster, 106)],
    ['OB LB at 31 %', 'battery', (cluster) => cluster.ups('OB LB', 31)],
    ['OB at 9 %', 'battery', (cluster) => cluster.ups('OB DISCHRG', 9)],
    ['FSD', 'battery', (cluster) => cluster.ups('FSD OL', 100)],
  ];

  for (const [name, signal, begin] of CAUSES) {
    it(`keeps them down past the time limit and a reboot, until it clears: ${name}`, async () => {
      const cluster = await Cluster.of(3);
      begin(cluster);
      await cluster.after(8000);
      // The simulator's limit is two minutes.
      await cluster.staysDown(130_000);
      for (const board of cluster.all) board.cutPower();
      for (const board of cluster.all) board.start();
      await cluster.staysDown(10_000);
      const { role, reason, rejoinsAtMs } = cluster.own(first(cluster.all));
      assert.deepEqual([role, rejoinsAtMs], ['waiting', null]);
      assert.ok(reason.endsWith(overrideOf(signal)), reason);
      heat(cluster, 90);
      cluster.ups('OL CHRG LB', 9);
      await cluster.after(5000);
      assert.equal(cluster.serving, 3);
    });
  }

  it('expires 30 s after the sensor last answered', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    await cluster.after(60_000);
    for (const { sensors } of cluster.all) sensors.isHeatUnknown = true;
    await cluster.staysDown(28_000);
    await cluster.after(5000);
    assert.equal(cluster.serving, 3);
  });

  it('outlasts the restart, even if the sensor never answers again', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    while (cluster.all.some(({ halts }) => halts.length === 0)) await cluster.after(50);
    for (const { sensors } of cluster.all) sensors.isHeatUnknown = true;
    await cluster.after(500);
    await cluster.staysDown(27_000);
    await cluster.after(6000);
    assert.equal(cluster.serving, 3);
  });

  it('is not overridden by clearing the fault', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    await cluster.after(8000);
    for (const { faults } of cluster.all) faults.clear();
    await cluster.staysDown(10_000);
  });

  it('is ignored during a UPS calibration', async () => {
    const cluster = await Cluster.of(3);
    cluster.ups('OB DISCHRG LB CAL', 9);
    await cluster.after(30_000);
    for (const board of cluster.all) {
      assert.deepEqual([board.halts, cluster.own(board).health], [[], 'sound']);
    }
  });

  it('violates no simulator rule, even with reboots', async () => {
    const { violation, trace, faults } = await run(sharedPlanOf(1), { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.ok(faults.has('heatAll') && faults.has('upsAll'));
  });
});

describe('a board that has recovered', () => {
  it('reports its current temperature, and rejoins at the announced time', async () => {
    const cluster = await Cluster.of(3);
    const hot = first(cluster.followers);
    hot.heat(106);
    await cluster.after(20_000);
    hot.heat(50);
    await cluster.after(3000);
    const { reason, celsius, rejoinsAtMs } = cluster.own(hot);
    assert.equal(celsius, 50);
    assert.doesNotMatch(reason, /106|thermal shutdown/);
    while (!hot.isServing) await cluster.after(500);
    assert.ok(Math.abs(hot.clock.wallMs() - (rejoinsAtMs ?? 0)) < 4000);
  });

  it('publishes a new temperature even if its health is unchanged', async () => {
    const cluster = await Cluster.of(3);
    const warm = first(cluster.followers);
    warm.heat(70);
    await cluster.after(3000);
    assert.equal(cluster.boards.shown.get(warm.sid)?.boards[warm.sid - 1]?.celsius, 70);
  });

  it('no longer reports the mains as lost, and does not stop again', async () => {
    const cluster = await Cluster.of(5);
    const [empty, carried] = cluster.followers;
    assert.ok(empty !== undefined && carried !== undefined);
    empty.sensors.ups = { status: 'OB', percent: 5 };
    carried.sensors.ups = { status: 'OB', percent: 80 };
    await cluster.after(20_000);
    for (const { sensors } of cluster.all) sensors.restoreMains();
    await cluster.after(1500);
    for (const board of [empty, carried])
      assert.match(cluster.own(board).reason, /mains power is back/);
    await cluster.after(70_000);
    assert.deepEqual([cluster.serving, empty.halts.length], [5, 1]);
  });
});
