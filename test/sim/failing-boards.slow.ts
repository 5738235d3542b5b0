/** Complete servers on boards that overheat, lose voltage, recover and fail again. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { boardCommand } from '../../node/common/config/remedies.ts';
import type { BoardView, EnsembleView } from '../../node/core/boards/board-report.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { createFinding } from '../helpers/boards/fake-board.ts';
import { Boards } from './boards.ts';
import { generateBoardFaultPlan } from './plan.ts';
import { run } from './run.ts';
import { generateSharedFaultPlan } from './shared-plans.ts';
import type { SimBoard } from './world/sim-board.ts';

const CREATE = {
  type: OpCode.create,
  path: '/z',
  data: null,
  acl: [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }],
  flags: 0,
  ttlMs: 0,
} as const;
const HOT = createFinding({ reason: 'the processor was at 82 °C' });
const TOO_HOT = createFinding({ ...HOT, action: 'halt', asksFirst: true });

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

  async runFor(ms: number): Promise<void> {
    await this.boards.runFor(ms);
  }

  /** A board's view of itself. */
  ownView(board: SimBoard): BoardView {
    const ownView = this.view(board).boards.find(({ sid }) => sid === board.sid);
    assert.ok(ownView !== undefined);
    return ownView;
  }

  setUps(status: string, percent: number): void {
    for (const { sensors } of this.all) sensors.ups = { status, percent };
  }

  /** Asserts that no server halts or serves for this long. */
  async assertStaysDown(ms: number): Promise<void> {
    const halts = (): number => this.all.flatMap((board) => board.halts).length;
    const before = halts();
    for (let passedMs = 0; passedMs < ms; passedMs += 1000) {
      await this.runFor(1000);
      assert.deepEqual([this.serving, halts()], [0, before], `after ${passedMs} ms`);
    }
  }

  view(viewer: SimBoard): EnsembleView {
    assert.ok(viewer.peer !== null, `server ${viewer.sid} is running`);
    return viewer.peer.boards.view();
  }
}

/** A board's role, health and reason in another board's view. */
function getStatus(view: EnsembleView, { sid }: SimBoard): (string | null | undefined)[] {
  const board = view.boards.find((other) => other.sid === sid);
  return [board?.role, board?.health, board?.reason];
}

function overrideHint(signal: string): string {
  const key = `picket.fault.${signal}=degrade`;
  const command = boardCommand({ file: 'simulated zoo.cfg' }, `config set ${key}`);
  return `If the sensor is wrong, run on its board: ${command}`;
}

function first(boards: readonly SimBoard[]): SimBoard {
  const [board] = boards;
  assert.ok(board !== undefined);
  return board;
}

describe('failing boards', () => {
  it('a hot leader transfers leadership and follows, and every server reports why', async () => {
    const cluster = await Cluster.of(3);
    const hotBoard = cluster.leader;
    hotBoard.sensors.findings = [HOT];
    await cluster.runFor(5000);
    assert.notEqual(cluster.leader, hotBoard);
    assert.equal(cluster.serving, 3);
    for (const board of cluster.all) {
      const view = cluster.view(board);
      assert.deepEqual(getStatus(view, hotBoard), ['following', 'degraded', HOT.reason]);
      assert.deepEqual([view.leaderSid, view.mayFail], [cluster.leader.sid, 1]);
    }
  });

  it('a board in another failure domain leads next', async () => {
    const domains = ['a', 'b', 'b', 'a', 'b'].map(
      (rack, i) => `picket.domain.${i + 1}=rack=${rack}`,
    );
    for (const hotBoard of [2, 4]) {
      const cluster = await Cluster.of(5, domains);
      for (; cluster.leader.sid !== hotBoard; await cluster.runFor(1000))
        cluster.leader.transferLeadership();
      cluster.leader.sensors.findings = [HOT];
      await cluster.runFor(5000);
      const racks = domains.map((line) => line.at(-1));
      assert.notEqual(racks[cluster.leader.sid - 1], racks[hotBoard - 1], `after ${hotBoard}`);
    }
  });

  it('an overheated board may halt in an ensemble of five, but not of three', async () => {
    const three = await Cluster.of(3);
    const hotBoard = first(three.followers);
    hotBoard.sensors.findings = [TOO_HOT];
    await three.runFor(60_000);
    assert.deepEqual([three.serving, hotBoard.halts.length], [3, 0]);

    const five = await Cluster.of(5);
    const [one, other] = five.followers;
    assert.ok(one !== undefined && other !== undefined);
    one.sensors.findings = [TOO_HOT];
    other.sensors.findings = [TOO_HOT];
    await five.runFor(10_000);
    const halts = [one, other].flatMap((board) => board.halts);
    assert.deepEqual(halts, [{ exitCode: 26, reason: TOO_HOT.reason }]);
    const expectedFailure = one.halts.length > 0 ? one : other;
    const view = five.view(five.leader);
    assert.deepEqual(
      [getStatus(view, expectedFailure), view.mayFail],
      [['waiting', 'failed', TOO_HOT.reason], 1],
    );
  });

  it('a halted board reports why, even without the cluster key', async () => {
    const cluster = await Cluster.of(5, [], true);
    const [hotBoard, brokenBoard] = cluster.followers;
    assert.ok(hotBoard !== undefined && brokenBoard !== undefined);
    hotBoard.sensors.findings = [TOO_HOT];
    while (hotBoard.halts.length === 0) await cluster.runFor(50);
    await cluster.runFor(500);
    const expectedFailure = ['offline', 'failed', TOO_HOT.reason];
    for (const viewer of cluster.followers)
      assert.deepEqual(getStatus(cluster.view(viewer), hotBoard), expectedFailure);
    brokenBoard.drive.failAfter(0, 'EIO');
    cluster.boards.client(cluster.leader.sid).request(CREATE);
    while (brokenBoard.halts.length === 0) await cluster.runFor(50);
    await cluster.runFor(500);
    const [role, health, reason] = getStatus(cluster.view(cluster.leader), brokenBoard);
    assert.deepEqual([role, health], ['offline', 'failed']);
    assert.match(reason ?? '', /^its disk has failed: /);
    const broken = cluster.view(cluster.leader).boards.find(({ sid }) => sid === brokenBoard.sid);
    assert.equal(broken?.faultSignal, 'fileSystem');
  });

  it('the ensemble keeps serving when all boards are hot', async () => {
    const cluster = await Cluster.of(3);
    for (const board of cluster.all) board.sensors.findings = [TOO_HOT];
    await cluster.runFor(30_000);
    assert.equal(cluster.serving, 3);
    cluster.leader.kill();
    await cluster.runFor(5000);
    assert.equal(cluster.serving, 2, 'a degraded board leads if no healthy one exists');
  });

  it('a critically hot board halts immediately, and does not vote until it has recovered', async () => {
    const cluster = await Cluster.of(3);
    const hotBoard = first(cluster.followers);
    hotBoard.setTemperature(106);
    while (hotBoard.halts.length === 0) await cluster.runFor(50);
    await cluster.runFor(500);
    const reason = "the processor was at 106 °C, close to the board's thermal shutdown";
    assert.deepEqual(hotBoard.halts, [{ exitCode: 26, reason }]);
    assert.deepEqual(getStatus(cluster.view(cluster.leader), hotBoard), [
      'offline',
      'failed',
      reason,
    ]);
    await cluster.runFor(20_000);
    assert.deepEqual([hotBoard.isRunning, hotBoard.isServing], [true, false]);
    const waits = `waiting for the board to recover: ${reason}. ${overrideHint('heat')}`;
    assert.deepEqual(getStatus(cluster.view(hotBoard), hotBoard), ['waiting', 'failed', waits]);
    hotBoard.setTemperature(50);
    await cluster.runFor(20_000);
    assert.equal(hotBoard.isServing, false, 'the board must stay healthy before it rejoins');
    await cluster.runFor(50_000);
    assert.equal(hotBoard.isServing, true);
    assert.equal(hotBoard.halts.length, 1);
  });

  it('the rejoin backoff doubles after a repeated fault', async () => {
    const cluster = await Cluster.of(3);
    const faultyBoard = first(cluster.followers);
    const waits: number[] = [];
    for (let time = 0; time < 3; time += 1) {
      faultyBoard.setTemperature(106);
      await cluster.runFor(6000);
      faultyBoard.setTemperature(50);
      let waitedMs = 0;
      for (; !faultyBoard.isServing; waitedMs += 500) await cluster.runFor(500);
      waits.push(waitedMs);
    }
    const [once = 0, twice = 0, thrice = 0] = waits;
    assert.ok(twice >= once + 1500 && thrice >= twice + 3000, waits.join(', '));
  });

  it('a board rejoins immediately, and stays, if the others have no quorum without it', async () => {
    const cluster = await Cluster.of(3);
    const hotBoard = first(cluster.followers);
    hotBoard.setTemperature(106);
    await cluster.runFor(6000);
    hotBoard.setTemperature(88);
    assert.equal(hotBoard.isServing, false);
    const unpluggedBoard = first(cluster.followers);
    unpluggedBoard.cutPower();
    await cluster.runFor(12_000);
    assert.equal(cluster.serving, 2);
    assert.equal(hotBoard.halts.length, 1, 'the board does not halt again for a past fault');
    unpluggedBoard.start();
    await cluster.runFor(100_000);
    assert.equal(cluster.serving, 3, 'the board stays in the ensemble');
  });

  it('a board waits for a fixed time after SIGPWR, since no sensor reports recovery', async () => {
    const cluster = await Cluster.of(3);
    const faultyBoard = first(cluster.followers);
    faultyBoard.failStop();
    await cluster.runFor(6000);
    assert.deepEqual([faultyBoard.isRunning, faultyBoard.isServing], [true, false]);
    await cluster.runFor(7000);
    assert.equal(faultyBoard.isServing, true);
  });

  it('random heat and voltage faults never break the quorum', async () => {
    const { violation, trace, faults } = await run(generateBoardFaultPlan(2, 300_000), {
      linesMax: 60,
    });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.ok((faults.get('heat') ?? 0) > 0);
  });
});

describe('a critical reading on all boards', () => {
  const heat = (cluster: Cluster, celsius: number): void => {
    for (const board of cluster.all) board.setTemperature(celsius);
  };
  const CAUSES: readonly (readonly [
    name: string,
    signal: string,
    begin: (cluster: Cluster) => void,
  ])[] = [
    ['106 °C', 'heat', (cluster) => heat(cluster, 106)],
    ['OB LB at 31 %', 'battery', (cluster) => cluster.setUps('OB LB', 31)],
    ['OB at 9 %', 'battery', (cluster) => cluster.setUps('OB DISCHRG', 9)],
    ['FSD', 'battery', (cluster) => cluster.setUps('FSD OL', 100)],
  ];

  for (const [name, signal, inject] of CAUSES) {
    it(`keeps them down until it clears, even after a reboot: ${name}`, async () => {
      const cluster = await Cluster.of(3);
      inject(cluster);
      await cluster.runFor(8000);
      // Wait past the maximum rejoin backoff, which is two minutes in the simulator.
      await cluster.assertStaysDown(130_000);
      for (const board of cluster.all) board.cutPower();
      for (const board of cluster.all) board.start();
      await cluster.assertStaysDown(10_000);
      const { role, reason, rejoinsAtMs } = cluster.ownView(first(cluster.all));
      assert.deepEqual([role, rejoinsAtMs], ['waiting', null]);
      assert.ok(reason.endsWith(overrideHint(signal)), reason);
      heat(cluster, 90);
      cluster.setUps('OL CHRG LB', 9);
      await cluster.runFor(5000);
      assert.equal(cluster.serving, 3);
    });
  }

  it('expires 30 s after the sensor last answered', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    await cluster.runFor(60_000);
    for (const { sensors } of cluster.all) sensors.isHeatUnknown = true;
    await cluster.assertStaysDown(28_000);
    await cluster.runFor(5000);
    assert.equal(cluster.serving, 3);
  });

  it('still applies after the server restarts, even if the sensor goes silent', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    while (cluster.all.some(({ halts }) => halts.length === 0)) await cluster.runFor(50);
    for (const { sensors } of cluster.all) sensors.isHeatUnknown = true;
    await cluster.runFor(500);
    await cluster.assertStaysDown(27_000);
    await cluster.runFor(6000);
    assert.equal(cluster.serving, 3);
  });

  it('is not overridden by clearing the fault', async () => {
    const cluster = await Cluster.of(3);
    heat(cluster, 106);
    await cluster.runFor(8000);
    for (const { faults } of cluster.all) faults.clear();
    await cluster.assertStaysDown(10_000);
  });

  it('is ignored during a UPS calibration', async () => {
    const cluster = await Cluster.of(3);
    cluster.setUps('OB DISCHRG LB CAL', 9);
    await cluster.runFor(30_000);
    for (const board of cluster.all) {
      assert.deepEqual([board.halts, cluster.ownView(board).health], [[], 'sound']);
    }
  });

  it('violates no simulator rule, even with reboots', async () => {
    const { violation, trace, faults } = await run(generateSharedFaultPlan(1), { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.ok(faults.has('heatAll') && faults.has('upsAll'));
  });
});

describe('a board that has recovered', () => {
  it('reports its current temperature, and rejoins at the announced time', async () => {
    const cluster = await Cluster.of(3);
    const hotBoard = first(cluster.followers);
    hotBoard.setTemperature(106);
    await cluster.runFor(20_000);
    hotBoard.setTemperature(50);
    await cluster.runFor(3000);
    const { reason, celsius, rejoinsAtMs } = cluster.ownView(hotBoard);
    assert.equal(celsius, 50);
    assert.doesNotMatch(reason, /106|thermal shutdown/);
    while (!hotBoard.isServing) await cluster.runFor(500);
    assert.ok(Math.abs(hotBoard.clock.wallMs() - (rejoinsAtMs ?? 0)) < 4000);
  });

  it('publishes a new temperature even if its health is unchanged', async () => {
    const cluster = await Cluster.of(3);
    const warmBoard = first(cluster.followers);
    warmBoard.setTemperature(70);
    await cluster.runFor(3000);
    assert.equal(
      cluster.boards.publishedViews.get(warmBoard.sid)?.boards[warmBoard.sid - 1]?.celsius,
      70,
    );
  });

  it('no longer reports the mains as lost, and does not stop again', async () => {
    const cluster = await Cluster.of(5);
    const [lowBatteryBoard, chargedBoard] = cluster.followers;
    assert.ok(lowBatteryBoard !== undefined && chargedBoard !== undefined);
    lowBatteryBoard.sensors.ups = { status: 'OB', percent: 5 };
    chargedBoard.sensors.ups = { status: 'OB', percent: 80 };
    await cluster.runFor(20_000);
    for (const { sensors } of cluster.all) sensors.restoreMains();
    await cluster.runFor(1500);
    for (const board of [lowBatteryBoard, chargedBoard])
      assert.match(cluster.ownView(board).reason, /mains power is back/);
    await cluster.runFor(70_000);
    assert.deepEqual([cluster.serving, lowBatteryBoard.halts.length], [5, 1]);
  });
});
