/** The actions that a server takes for board faults. */

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { DEFAULT_FAULT_RULES } from '../../../../firmware-host/signals/fault-rules.ts';
import type { Finding } from '../../../../firmware-host/signals/signal.ts';
import { BoardMonitor } from '../../../../node/runtime/board/board-monitor.ts';
import { REJOIN_TIMES } from '../../../../node/runtime/board/rejoin-backoff.ts';
import { FakeBoardSource, FakeFaultMemory, findingOf } from '../../../helpers/boards/fake-board.ts';
import { RecordingLog } from '../../../helpers/net/ports.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

class Watched {
  readonly clock = new VirtualClock();
  readonly log = new RecordingLog();
  readonly board = new FakeBoardSource();
  readonly held = new Set<string>();
  readonly halts: string[] = [];
  readonly transfers: string[] = [];
  readonly failing: boolean[] = [];
  reported = { health: 'sound', reason: '', asksToGo: false };
  isLeading = false;
  readonly faults = new FakeFaultMemory();
  isAnyBetter = true;
  isLowOnSpace = false;
  private hasStarted = false;
  readonly watch: BoardMonitor;

  constructor(isObserver = false) {
    const { held } = this;
    const isLowOnSpace = (): boolean => this.isLowOnSpace;
    const isLeading = (): boolean => this.isLeading;
    this.watch = new BoardMonitor({
      source: this.board,
      clock: this.clock,
      faults: this.faults,
      rejoinTimes: REJOIN_TIMES,
      log: this.log,
      config: { isObserver, faults: DEFAULT_FAULT_RULES },
      store: {
        holdSnapshots: (reason) => held.add(reason),
        releaseSnapshots: (reason) => held.delete(reason),
        get isLowOnSpace() {
          return isLowOnSpace();
        },
      },
      boards: {
        setLocalState: (own) => {
          this.reported = own;
        },
        isAnyBetter: () => this.isAnyBetter,
        waitsFor: null,
      },
      server: {
        get role() {
          return isLeading() ? 'leading' : 'following';
        },
        peer: { othersHaveLeader: true },
        step: (input) => input.type === 'boardDegraded' && this.failing.push(input.isDegraded),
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
    this.board.finds(finding);
    for (let time = 0; time < times; time += 1) {
      if (this.hasStarted) this.clock.time.runFor(1000);
      else await this.watch.start();
      this.hasStarted = true;
      // Lets pending promise callbacks run.
      await setImmediate();
    }
  }
}

describe('the board monitor', () => {
  it('halts for a current fault, but not for one that has passed', async () => {
    const watched = new Watched();
    await watched.poll({ action: 'halt', isBadNow: false }, 3);
    assert.deepEqual([watched.halts.length, watched.reported.health], [0, 'degraded']);
    await watched.poll({ action: 'halt' });
    assert.equal(watched.halts.length, 1);
  });

  it('halts for a current fault even if a more severe finding has outlasted its cause', async () => {
    const watched = new Watched();
    const over = { action: 'halt', isBadNow: false, endsInMs: 50_000 } as const;
    await watched.poll(over);
    assert.equal(watched.reported.asksToGo, false);
    watched.board.findings = [findingOf(over), findingOf({ signal: 'battery', action: 'halt' })];
    watched.clock.time.runFor(1000);
    await setImmediate();
    assert.equal(watched.halts[0], 'battery');
  });

  it("does not halt while waiting to rejoin, and keeps reporting the board's health", async () => {
    const watched = new Watched();
    watched.watch.recordFault('heat', 'the processor was at 107 °C');
    watched.watch.join();
    await watched.poll({ action: 'halt', reason: 'the processor was at 107 °C' });
    assert.deepEqual([watched.halts.length, watched.reported.health], [0, 'degraded']);
    const expected = 'the processor was at 107 °C: this server keeps waiting';
    assert.ok(
      watched.log.lines.some((line) => line.includes(expected)),
      watched.log.lines.join(),
    );
  });

  it('logs a fault once, and its recovery once', async () => {
    const watched = new Watched();
    await watched.poll({ reason: 'the processor was at 81 °C' }, 3);
    await watched.poll(null, 2);
    assert.deepEqual(watched.log.lines, [
      'warn: the processor was at 81 °C: this server transfers leadership',
      'info: the board signal "heat" has recovered',
    ]);
    assert.deepEqual(watched.failing, [true, false]);
  });

  it('pauses snapshots for heat and undervoltage while there is free space', async () => {
    const watched = new Watched();
    await watched.poll({ holdsSnapshots: true });
    assert.equal(watched.held.size, 1);
    watched.isLowOnSpace = true;
    await watched.poll({ holdsSnapshots: true });
    assert.equal(watched.held.size, 0, 'a full disk would halt the server');
    await watched.poll({ holdsSnapshots: false });
    assert.equal(watched.held.size, 0);
  });

  it('transfers leadership to a healthier board, once in ten minutes per cause', async () => {
    const watched = new Watched();
    watched.isLeading = true;
    watched.isAnyBetter = false;
    await watched.poll({}, 2);
    assert.deepEqual(watched.transfers, [], 'the leader stays if all boards are degraded');
    watched.isAnyBetter = true;
    await watched.poll({}, 3);
    assert.equal(watched.transfers.length, 1);
    watched.isLeading = true;
    await watched.poll({}, 590);
    assert.equal(watched.transfers.length, 1);
    await watched.poll({ signal: 'voltage' });
    assert.equal(watched.transfers.length, 2, 'each cause has its own interval');
    watched.isLeading = true;
    await watched.poll({}, 12);
    assert.equal(watched.transfers.length, 3);
  });

  it('takes no action for a signal that is only observed', async () => {
    const watched = new Watched();
    watched.isLeading = true;
    await watched.poll({ action: 'observe' });
    assert.deepEqual([watched.failing, watched.transfers, watched.halts], [[], [], []]);
    assert.equal(watched.reported.health, 'sound');
  });

  it('halts immediately if no permission is needed', async () => {
    const watched = new Watched();
    await watched.poll({ action: 'halt' });
    assert.equal(watched.halts.length, 1);
  });

  it('stays degraded until the leader permits a halt', async () => {
    const watched = new Watched();
    await watched.poll({ action: 'halt', asksFirst: true }, 2);
    assert.deepEqual(watched.halts, []);
    assert.deepEqual([watched.reported.health, watched.reported.asksToGo], ['degraded', true]);
    watched.watch.handlePermission(false);
    await watched.poll({ action: 'halt', asksFirst: true });
    assert.equal(watched.reported.reason, 'the processor is hot; it is not safe to take down');
    watched.watch.handlePermission(true);
    watched.clock.time.runFor(1);
    assert.equal(watched.halts.length, 1);
  });

  it('does not halt if the permission arrives after the fault has cleared', async () => {
    const watched = new Watched();
    await watched.poll({ action: 'halt', asksFirst: true });
    await watched.poll(null);
    watched.watch.handlePermission(true);
    assert.deepEqual(watched.halts, []);
  });

  it('halts an observer without asking for permission', async () => {
    const watched = new Watched(true);
    await watched.poll({ action: 'halt', asksFirst: true });
    assert.equal(watched.halts.length, 1);
  });

  it('provides metrics', async () => {
    const watched = new Watched();
    const gauges = (): unknown => Object.fromEntries(watched.watch.gauges());
    await watched.poll(null);
    assert.deepEqual(gauges(), {}, 'a board without sensors has no metrics');
    watched.board.reads('heat', 80.5);
    await watched.poll({ holdsSnapshots: true });
    assert.deepEqual(gauges(), { board_temperature_celsius: 80.5, snapshots_held: 1 });
    watched.board.readings.set('heat', { state: 'unknown', why: 'the sensor does not respond' });
    await watched.poll({ holdsSnapshots: true });
    assert.deepEqual(gauges(), { snapshots_held: 1 }, 'a stale temperature is omitted');
  });

  it('stops cleanly, even during a poll', async () => {
    const watched = new Watched();
    watched.board.finds({ action: 'halt' });
    const started = watched.watch.start();
    watched.watch.stop();
    await started;
    assert.equal(
      watched.clock.time.runNext(Number.POSITIVE_INFINITY),
      false,
      'no timer is pending',
    );
    assert.deepEqual(watched.halts, []);
  });
});
