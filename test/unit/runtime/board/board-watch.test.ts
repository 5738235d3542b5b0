/** The actions that a server takes for board faults. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { Finding } from '../../../../firmware-host/signals/signal.ts';
import { BoardWatch } from '../../../../node/runtime/board/board-watch.ts';
import { findingOf, SetBoard } from '../../../helpers/boards/set-board.ts';
import { RecordingLog } from '../../../helpers/net/ports.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

class Watched {
  readonly clock = new VirtualClock();
  readonly log = new RecordingLog();
  readonly board = new SetBoard();
  readonly held = new Set<string>();
  readonly halts: Finding[] = [];
  readonly handOvers: string[] = [];
  readonly failing: boolean[] = [];
  told = { health: 'sound', reason: '', asksToGo: false };
  isLeading = false;
  isWaiting = false;
  isAnyBetter = true;
  isSpaceShort = false;
  private hasStarted = false;
  readonly watch: BoardWatch;

  constructor(isObserver = false) {
    const { held } = this;
    const isSpaceShort = (): boolean => this.isSpaceShort;
    this.watch = new BoardWatch({
      source: this.board,
      timers: this.clock,
      log: this.log,
      isObserver,
      store: {
        holdSnapshots: (reason) => held.add(reason),
        releaseSnapshots: (reason) => held.delete(reason),
        get isSpaceShort() {
          return isSpaceShort();
        },
      },
      boards: {
        tell: (own) => {
          this.told = own;
        },
        isAnyBetter: () => this.isAnyBetter,
      },
      isLeading: () => this.isLeading,
      isWaiting: () => this.isWaiting,
      setDegraded: (isDegraded) => this.failing.push(isDegraded),
      handOver: (reason) => {
        this.isLeading = false;
        this.handOvers.push(reason);
      },
      halt: (finding) => this.halts.push(finding),
      onLooked: () => undefined,
    });
  }

  /** Polls `times` times, one second apart. */
  async look(finding: Partial<Finding> | null, times = 1): Promise<void> {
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
    await watched.look({ action: 'halt', isBadNow: false }, 3);
    assert.deepEqual([watched.halts.length, watched.told.health], [0, 'degraded']);
    await watched.look({ action: 'halt' });
    assert.equal(watched.halts.length, 1);
  });

  it('halts for a current fault hidden behind a past one, but never for the past one', async () => {
    const watched = new Watched();
    const over = { action: 'halt', isBadNow: false, endsInMs: 50_000 } as const;
    await watched.look(over);
    assert.equal(watched.told.asksToGo, false);
    watched.board.findings = [findingOf(over), findingOf({ signal: 'battery', action: 'halt' })];
    watched.clock.time.runFor(1000);
    await setImmediate();
    assert.equal(watched.halts[0]?.signal, 'battery');
  });

  it("does not halt while waiting to rejoin, and keeps reporting the board's health", async () => {
    const watched = new Watched();
    watched.isWaiting = true;
    await watched.look({ action: 'halt', reason: 'the processor was at 107 °C' });
    assert.deepEqual([watched.halts.length, watched.told.health], [0, 'degraded']);
    const said = 'the processor was at 107 °C: this server keeps waiting';
    assert.ok(
      watched.log.lines.some((line) => line.includes(said)),
      watched.log.lines.join(),
    );
  });

  it('logs a fault once, and its recovery once', async () => {
    const watched = new Watched();
    await watched.look({ reason: 'the processor was at 81 °C' }, 3);
    await watched.look(null, 2);
    assert.deepEqual(watched.log.lines, [
      'warn: the processor was at 81 °C: this server transfers leadership',
      'info: the board signal "heat" has recovered',
    ]);
    assert.deepEqual(watched.failing, [true, false]);
  });

  it('pauses snapshots for heat and undervoltage while there is free space', async () => {
    const watched = new Watched();
    await watched.look({ holdsSnapshots: true });
    assert.equal(watched.held.size, 1);
    watched.isSpaceShort = true;
    await watched.look({ holdsSnapshots: true });
    assert.equal(watched.held.size, 0, 'a full disk would halt the server');
    await watched.look({ holdsSnapshots: false });
    assert.equal(watched.held.size, 0);
  });

  it('transfers leadership to a healthier board, once in ten minutes per cause', async () => {
    const watched = new Watched();
    watched.isLeading = true;
    watched.isAnyBetter = false;
    await watched.look({}, 2);
    assert.deepEqual(watched.handOvers, [], 'the leader stays if all boards are degraded');
    watched.isAnyBetter = true;
    await watched.look({}, 3);
    assert.equal(watched.handOvers.length, 1);
    watched.isLeading = true;
    await watched.look({}, 590);
    assert.equal(watched.handOvers.length, 1);
    await watched.look({ signal: 'voltage' });
    assert.equal(watched.handOvers.length, 2, 'each cause has its own interval');
    watched.isLeading = true;
    await watched.look({}, 12);
    assert.equal(watched.handOvers.length, 3);
  });

  it('takes no action for a signal that is only observed', async () => {
    const watched = new Watched();
    watched.isLeading = true;
    await watched.look({ action: 'observe' });
    assert.deepEqual([watched.failing, watched.handOvers, watched.halts], [[], [], []]);
    assert.equal(watched.told.health, 'sound');
  });

  it('halts immediately if no permission is needed', async () => {
    const watched = new Watched();
    await watched.look({ action: 'halt' });
    assert.equal(watched.halts.length, 1);
  });

  it('stays degraded until the leader permits a halt', async () => {
    const watched = new Watched();
    await watched.look({ action: 'halt', asksFirst: true }, 2);
    assert.deepEqual(watched.halts, []);
    assert.deepEqual([watched.told.health, watched.told.asksToGo], ['degraded', true]);
    watched.watch.answered(false);
    await watched.look({ action: 'halt', asksFirst: true });
    assert.equal(watched.told.reason, 'the processor is hot; it is not safe to take down');
    watched.watch.answered(true);
    watched.clock.time.runFor(1);
    assert.equal(watched.halts.length, 1);
  });

  it('does not halt if the permission arrives after the fault has cleared', async () => {
    const watched = new Watched();
    await watched.look({ action: 'halt', asksFirst: true });
    await watched.look(null);
    watched.watch.answered(true);
    assert.deepEqual(watched.halts, []);
  });

  it('halts an observer without asking for permission', async () => {
    const watched = new Watched(true);
    await watched.look({ action: 'halt', asksFirst: true });
    assert.equal(watched.halts.length, 1);
  });

  it('provides metrics', async () => {
    const watched = new Watched();
    const gauges = (): unknown => Object.fromEntries(watched.watch.gauges());
    await watched.look(null);
    assert.deepEqual(gauges(), {}, 'a board without sensors has none');
    watched.board.reads('heat', 80.5);
    await watched.look({ holdsSnapshots: true });
    assert.deepEqual(gauges(), { board_temperature_celsius: 80.5, snapshots_held: 1 });
    watched.board.readings.set('heat', { state: 'unknown', why: 'it does not answer' });
    await watched.look({ holdsSnapshots: true });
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
