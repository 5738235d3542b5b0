/** The actions that a server takes for board faults. */

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { DEFAULT_FAULT_RULES } from '../../../../../node/common/signals/fault-rules.ts';
import type { Finding } from '../../../../../node/common/signals/signal.ts';
import { BoardMonitor } from '../../../../../node/server/runtime/board/board-monitor.ts';
import { REJOIN_TIMEOUTS } from '../../../../../node/server/runtime/board/rejoin-backoff.ts';
import {
  createFinding,
  FakeBoardSource,
  FakeFaultStore,
} from '../../../../helpers/boards/fake-board.ts';
import { VirtualClock } from '../../../../helpers/sim/virtual-time.ts';
import { RecordingLog } from '../../../../helpers/system/recording-log.ts';

class Fixture {
  readonly clock = new VirtualClock();
  readonly log = new RecordingLog();
  readonly board = new FakeBoardSource();
  readonly halts: string[] = [];
  readonly transfers: string[] = [];
  readonly degradedChanges: boolean[] = [];
  reported = { health: 'sound', reason: '', asksToGo: false };
  isLeading = false;
  readonly faults = new FakeFaultStore();
  hasHealthyCandidate = true;
  private hasStarted = false;
  readonly monitor: BoardMonitor;

  constructor(isObserver = false) {
    const isLeading = (): boolean => this.isLeading;
    this.monitor = new BoardMonitor({
      source: this.board,
      clock: this.clock,
      faults: this.faults,
      rejoinTimeouts: REJOIN_TIMEOUTS,
      log: this.log,
      config: { file: 'zoo.cfg', installation: 'manual', isObserver, faults: DEFAULT_FAULT_RULES },
      boards: {
        setLocalState: (state) => {
          this.reported = state;
        },
        hasHealthyCandidate: () => this.hasHealthyCandidate,
        rejoinWait: null,
      },
      server: {
        get role() {
          return isLeading() ? 'leading' : 'following';
        },
        peer: { othersHaveLeader: true },
        step: (input) =>
          input.type === 'boardDegraded' && this.degradedChanges.push(input.isDegraded),
        transferLeadership: (reason) => {
          this.isLeading = false;
          this.transfers.push(reason);
        },
        failStop: (_reason, cause) => this.halts.push(cause),
      },
    });
  }

  /** Polls `times` times, one second apart. */
  async poll(finding: Partial<Finding> | null, times = 1): Promise<void> {
    this.board.setFinding(finding);
    for (let poll = 0; poll < times; poll += 1) {
      if (this.hasStarted) this.clock.time.runFor(1000);
      else await this.monitor.start();
      this.hasStarted = true;
      // Lets pending promise callbacks run.
      await setImmediate();
    }
  }
}

describe('the board monitor', () => {
  it('limits the log of a flapping signal, but logs a fault on the next day', async () => {
    const fixture = new Fixture();
    const flap = async (): Promise<void> => {
      await fixture.poll({ action: 'observe' });
      await fixture.poll(null);
    };
    for (let round = 0; round < 50; round += 1) await flap();
    assert.equal(fixture.log.count(/^(?!debug)/), 40);
    fixture.clock.time.runFor(86_400_000);
    await setImmediate();
    for (let round = 0; round < 3; round += 1) await flap();
    assert.equal(fixture.log.count(/^(?!debug)/), 46);
  });

  it('halts for a current fault, but not for one that has passed', async () => {
    const fixture = new Fixture();
    await fixture.poll({ action: 'halt', isBadNow: false }, 3);
    assert.deepEqual([fixture.halts.length, fixture.reported.health], [0, 'degraded']);
    await fixture.poll({ action: 'halt' });
    assert.equal(fixture.halts.length, 1);
  });

  it('halts for a current fault even if a more severe, past fault is still listed', async () => {
    const fixture = new Fixture();
    const pastFinding = { action: 'halt', isBadNow: false, endsInMs: 50_000 } as const;
    await fixture.poll(pastFinding);
    assert.equal(fixture.reported.asksToGo, false);
    fixture.board.findings = [
      createFinding(pastFinding),
      createFinding({ signal: 'battery', action: 'halt' }),
    ];
    fixture.clock.time.runFor(1000);
    await setImmediate();
    assert.equal(fixture.halts[0], 'battery');
  });

  it("does not halt while waiting to rejoin, and keeps reporting the board's health", async () => {
    const fixture = new Fixture();
    fixture.monitor.recordFault('heat', 'the processor was at 107 °C');
    fixture.monitor.join();
    await fixture.poll({ action: 'halt', reason: 'the processor was at 107 °C' });
    assert.deepEqual([fixture.halts.length, fixture.reported.health], [0, 'degraded']);
    const expected = 'the processor was at 107 °C: this server keeps waiting';
    assert.ok(
      fixture.log.lines.some((line) => line.includes(expected)),
      fixture.log.lines.join(),
    );
  });

  it('logs a fault once, and its recovery once', async () => {
    const fixture = new Fixture();
    await fixture.poll({ reason: 'the processor was at 81 °C' }, 3);
    await fixture.poll(null, 2);
    assert.deepEqual(fixture.log.lines, [
      'warn: the processor was at 81 °C: this server transfers leadership',
      'info: the board signal "heat" has recovered',
    ]);
    assert.deepEqual(fixture.degradedChanges, [true, false]);
  });

  it('transfers leadership to a healthier board, once in ten minutes per cause', async () => {
    const fixture = new Fixture();
    fixture.isLeading = true;
    fixture.hasHealthyCandidate = false;
    await fixture.poll({}, 2);
    assert.deepEqual(fixture.transfers, [], 'the leader stays if all boards are degraded');
    fixture.hasHealthyCandidate = true;
    await fixture.poll({}, 3);
    assert.equal(fixture.transfers.length, 1);
    fixture.isLeading = true;
    await fixture.poll({}, 590);
    assert.equal(fixture.transfers.length, 1);
    await fixture.poll({ signal: 'voltage' });
    assert.equal(fixture.transfers.length, 2, 'each cause has its own interval');
    await fixture.poll({ signal: 'voltage' });
    fixture.isLeading = true;
    await fixture.poll({}, 12);
    assert.equal(fixture.transfers.length, 3);
  });

  it('retries a leadership transfer that left it the leader, at growing intervals', async () => {
    const fixture = new Fixture();
    const attemptSeconds: number[] = [];
    for (let second = 0; second < 1600; second += 1) {
      fixture.isLeading = true;
      await fixture.poll({});
      if (!fixture.isLeading) attemptSeconds.push(second);
    }
    assert.deepEqual(attemptSeconds, [3, 33, 93, 213, 453, 933, 1533]);
  });

  it('takes no action for a signal that is only observed', async () => {
    const fixture = new Fixture();
    fixture.isLeading = true;
    await fixture.poll({ action: 'observe' });
    assert.deepEqual([fixture.degradedChanges, fixture.transfers, fixture.halts], [[], [], []]);
    assert.equal(fixture.reported.health, 'sound');
  });

  it('halts immediately if no permission is needed', async () => {
    const fixture = new Fixture();
    await fixture.poll({ action: 'halt' });
    assert.equal(fixture.halts.length, 1);
  });

  it('stays degraded until the leader permits a halt', async () => {
    const fixture = new Fixture();
    await fixture.poll({ action: 'halt', asksFirst: true }, 2);
    assert.deepEqual(fixture.halts, []);
    assert.deepEqual([fixture.reported.health, fixture.reported.asksToGo], ['degraded', true]);
    fixture.monitor.handlePermission(false);
    await fixture.poll({ action: 'halt', asksFirst: true });
    assert.equal(
      fixture.reported.reason,
      'the processor is hot; the others could not tolerate another failure',
    );
    fixture.monitor.handlePermission(true);
    fixture.clock.time.runFor(1);
    assert.equal(fixture.halts.length, 1);
  });

  it('does not halt if the permission arrives after the fault has cleared', async () => {
    const fixture = new Fixture();
    await fixture.poll({ action: 'halt', asksFirst: true });
    await fixture.poll(null);
    fixture.monitor.handlePermission(true);
    assert.deepEqual(fixture.halts, []);
  });

  it('halts an observer without asking for permission', async () => {
    const fixture = new Fixture(true);
    await fixture.poll({ action: 'halt', asksFirst: true });
    assert.equal(fixture.halts.length, 1);
  });

  it('provides metrics', async () => {
    const fixture = new Fixture();
    const gauges = (): unknown => Object.fromEntries(fixture.monitor.gauges());
    await fixture.poll(null);
    assert.deepEqual(gauges(), {}, 'a board without sensors has no metrics');
    fixture.board.setReading('heat', 80.5);
    await fixture.poll({});
    assert.deepEqual(gauges(), { board_temperature_celsius: 80.5, snapshots_held: 0 });
    fixture.board.readings.set('heat', { state: 'unknown', why: 'the sensor does not respond' });
    await fixture.poll({});
    assert.deepEqual(gauges(), { snapshots_held: 0 }, 'a stale temperature is omitted');
  });

  it('stops cleanly, even during a poll', async () => {
    const fixture = new Fixture();
    fixture.board.setFinding({ action: 'halt' });
    const started = fixture.monitor.start();
    fixture.monitor.stop();
    await started;
    assert.equal(
      fixture.clock.time.runNext(Number.POSITIVE_INFINITY),
      false,
      'no timer is pending',
    );
    assert.deepEqual(fixture.halts, []);
  });
});
