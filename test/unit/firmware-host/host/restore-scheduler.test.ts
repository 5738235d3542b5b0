/** Power is restored on time, regardless of clock changes, and retried until the relay responds. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { Confirmations } from '../../../../firmware-host/host/power/confirmations.ts';
import { RestoreScheduler } from '../../../../firmware-host/host/power/restore-scheduler.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { runIterations } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const MINUTE_MS = 60_000;

describe('off timers', () => {
  let directory = '';
  let restored: number[] = [];
  let isRelayReachable = true;

  beforeEach(() => {
    directory = tempDir();
    restored = [];
    isRelayReachable = true;
  });

  function createScheduler(clock: VirtualClock, log = new RecordingLog()): RestoreScheduler {
    const restore = async (sid: number): Promise<void> => {
      if (!isRelayReachable) throw new Error('the relay does not respond');
      restored.push(sid);
    };
    return new RestoreScheduler({ directory, clock, log, restore });
  }

  async function advance(clock: VirtualClock, ms: number): Promise<void> {
    clock.time.runFor(ms);
    await runIterations(5);
  }

  it('expire on time, not before', async () => {
    const clock = new VirtualClock();
    const scheduler = createScheduler(clock);
    scheduler.record(2, 10 * MINUTE_MS, false);
    await advance(clock, 4 * MINUTE_MS);
    assert.deepEqual(scheduler.remainingTime(2), {
      offForMs: 4 * MINUTE_MS,
      returnsInMs: 6 * MINUTE_MS,
    });
    await advance(clock, 6 * MINUTE_MS - 1);
    assert.deepEqual(restored, []);
    await advance(clock, 1);
    assert.deepEqual([restored, scheduler.remainingTime(2)], [[2], null]);
  });

  it('resume after a restart, counting the elapsed time', async () => {
    createScheduler(new VirtualClock()).record(0, 10 * MINUTE_MS, false);
    const clock = new VirtualClock(7 * MINUTE_MS);
    const scheduler = createScheduler(clock);
    scheduler.start();
    assert.equal(scheduler.remainingTime(0)?.returnsInMs, 3 * MINUTE_MS);
    const laterClock = new VirtualClock(11 * MINUTE_MS);
    createScheduler(laterClock).start();
    await advance(laterClock, 0);
    assert.deepEqual(restored, [0]);
  });

  it('are not extended when the clock is reset', async () => {
    createScheduler(new VirtualClock(1e9)).record(2, 10 * MINUTE_MS, false);
    const clock = new VirtualClock(0);
    createScheduler(clock).start();
    await advance(clock, 10 * MINUTE_MS);
    assert.deepEqual(restored, [2]);
  });

  it('retry until the relay responds', async () => {
    const clock = new VirtualClock();
    const scheduler = createScheduler(clock);
    scheduler.record(2, MINUTE_MS, false);
    isRelayReachable = false;
    await advance(clock, 2 * MINUTE_MS);
    assert.notEqual(scheduler.remainingTime(2), null);
    isRelayReachable = true;
    await advance(clock, 5000);
    assert.deepEqual([restored, scheduler.remainingTime(2)], [[2], null]);
  });

  it('log a lasting failure 20 times, and then every ten minutes', async () => {
    const [clock, log] = [new VirtualClock(), new RecordingLog()];
    createScheduler(clock, log).record(2, 1, false);
    isRelayReachable = false;
    for (let ms = 0; ms < 65 * MINUTE_MS; ms += 5000) await advance(clock, 5000);
    assert.equal(log.count(/^(?!debug).*cannot restore power/), 26);
  });

  it('leave restoring the power to a device that has a timer', async () => {
    const clock = new VirtualClock();
    const scheduler = createScheduler(clock);
    scheduler.record(2, MINUTE_MS, true);
    await advance(clock, MINUTE_MS);
    assert.deepEqual([restored, scheduler.remainingTime(2)], [[], null]);
  });

  it('cannot be set if their file cannot be written', () => {
    const scheduler = createScheduler(new VirtualClock());
    fs.rmSync(directory, { recursive: true });
    assert.throws(() => scheduler.record(2, MINUTE_MS, false), /ENOENT/);
    assert.equal(scheduler.remainingTime(2), null);
  });

  it('do not prevent the host agent from starting if their file is corrupt', () => {
    fs.writeFileSync(path.join(directory, 'picket-power.json'), '[{"sid":2,');
    const scheduler = createScheduler(new VirtualClock());
    scheduler.start();
    assert.equal(scheduler.remainingTime(2), null);
  });
});

describe('a confirmation number', () => {
  const timers = new ManualTimers();
  const confirmations = new Confirmations(timers);

  it('overrides a refusal once, for its board, within five minutes', () => {
    const number = confirmations.issue(2);
    confirmations.issue(3);
    assert.equal(confirmations.redeem(1, number), false);
    assert.equal(confirmations.redeem(2, number), true);
    assert.equal(confirmations.redeem(2, number), false);
    const expired = confirmations.issue(2);
    timers.advance(5 * MINUTE_MS);
    assert.equal(confirmations.redeem(2, expired), false);
  });

  it('is invalidated by one wrong guess, but not by a command without a number', () => {
    const number = confirmations.issue(2);
    assert.equal(confirmations.redeem(2, null), false);
    assert.equal(confirmations.redeem(2, number + 1), false);
    assert.equal(confirmations.redeem(2, number), false);
  });
});
