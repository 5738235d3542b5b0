/** Power is restored on time, regardless of clock changes, and retried until the relay responds. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { Confirmations } from '../../../firmware-host/host/power/confirmations.ts';
import { OffTimes } from '../../../firmware-host/host/power/off-times.ts';
import { ManualTimers, RecordingLog, turns } from '../../helpers/net/ports.ts';
import { VirtualClock } from '../../helpers/sim/virtual-time.ts';

const MINUTE_MS = 60_000;

describe('off timers', () => {
  let directory = '';
  let restored: number[] = [];
  let isRelayReachable = true;

  beforeEach(() => {
    directory = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-off-times-'));
    restored = [];
    isRelayReachable = true;
  });

  afterEach(() => fs.rmSync(directory, { recursive: true, force: true }));

  function timesAt(clock: VirtualClock): OffTimes {
    const restore = async (sid: number): Promise<void> => {
      if (!isRelayReachable) throw new Error('the relay does not respond');
      restored.push(sid);
    };
    return new OffTimes({ directory, clock, log: new RecordingLog(), restore });
  }

  async function pass(clock: VirtualClock, ms: number): Promise<void> {
    clock.time.runFor(ms);
    await turns(5);
  }

  it('expire on time, not before', async () => {
    const clock = new VirtualClock();
    const times = timesAt(clock);
    times.record(2, 10 * MINUTE_MS, false);
    await pass(clock, 4 * MINUTE_MS);
    assert.deepEqual(times.of(2), { offForMs: 4 * MINUTE_MS, returnsInMs: 6 * MINUTE_MS });
    await pass(clock, 6 * MINUTE_MS - 1);
    assert.deepEqual(restored, []);
    await pass(clock, 1);
    assert.deepEqual([restored, times.of(2)], [[2], null]);
  });

  it('resume after a restart, counting the elapsed time', async () => {
    timesAt(new VirtualClock()).record(0, 10 * MINUTE_MS, false);
    const clock = new VirtualClock(7 * MINUTE_MS);
    const times = timesAt(clock);
    times.start();
    assert.equal(times.of(0)?.returnsInMs, 3 * MINUTE_MS);
    const later = new VirtualClock(11 * MINUTE_MS);
    timesAt(later).start();
    await pass(later, 0);
    assert.deepEqual(restored, [0]);
  });

  it('are not extended when the clock is reset', async () => {
    timesAt(new VirtualClock(1e9)).record(2, 10 * MINUTE_MS, false);
    const clock = new VirtualClock(0);
    timesAt(clock).start();
    await pass(clock, 10 * MINUTE_MS);
    assert.deepEqual(restored, [2]);
  });

  it('retry until the relay responds', async () => {
    const clock = new VirtualClock();
    const times = timesAt(clock);
    times.record(2, MINUTE_MS, false);
    isRelayReachable = false;
    await pass(clock, 2 * MINUTE_MS);
    assert.notEqual(times.of(2), null);
    isRelayReachable = true;
    await pass(clock, 5000);
    assert.deepEqual([restored, times.of(2)], [[2], null]);
  });

  it('leave restoring the power to a device that has a timer', async () => {
    const clock = new VirtualClock();
    const times = timesAt(clock);
    times.record(2, MINUTE_MS, true);
    await pass(clock, MINUTE_MS);
    assert.deepEqual([restored, times.of(2)], [[], null]);
  });

  it('cannot be set if their file cannot be written', () => {
    const times = timesAt(new VirtualClock());
    fs.rmSync(directory, { recursive: true });
    assert.throws(() => times.record(2, MINUTE_MS, false), /ENOENT/);
    assert.equal(times.of(2), null);
  });

  it('do not prevent the host agent from starting if their file is corrupt', () => {
    fs.writeFileSync(path.join(directory, 'picket-power.json'), '[{"sid":2,');
    const times = timesAt(new VirtualClock());
    times.start();
    assert.equal(times.of(2), null);
  });
});

describe('a confirmation number', () => {
  const timers = new ManualTimers();
  const confirmations = new Confirmations(timers);

  it('overrides once, for its board, within five minutes', () => {
    const number = confirmations.issue(2);
    confirmations.issue(3);
    assert.equal(confirmations.isOverridden(1, number), false);
    assert.equal(confirmations.isOverridden(2, number), true);
    assert.equal(confirmations.isOverridden(2, number), false);
    const late = confirmations.issue(2);
    timers.advance(5 * MINUTE_MS);
    assert.equal(confirmations.isOverridden(2, late), false);
  });

  it('is invalidated by one wrong guess, but not by a command without a number', () => {
    const number = confirmations.issue(2);
    assert.equal(confirmations.isOverridden(2, null), false);
    assert.equal(confirmations.isOverridden(2, number + 1), false);
    assert.equal(confirmations.isOverridden(2, number), false);
  });
});
