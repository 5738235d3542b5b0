/** The real, virtual and simulated clocks all pass the same contract tests. */

import assert from 'node:assert/strict';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { type ClockUnderTest, clockContract } from '../../../contract/clock-contract.ts';
import { VirtualClock, VirtualTime } from '../../../helpers/sim/virtual-time.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { Crystal, SimClock } from '../../../sim/world/sim-clock.ts';
import { SimMachine } from '../../../sim/world/sim-machine.ts';

clockContract('real clock', () => ({ clock: systemClock, until: eventually }));

test('coarse timers of the real clock share a wake-up, and can be canceled singly', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let nowMs = 10_100;
  t.mock.method(performance, 'now', () => nowMs);
  const fired: string[] = [];
  const start = (name: string, delayMs: number) =>
    systemClock.after(delayMs, () => fired.push(`${name} ${nowMs}`), 'coarse');
  const runFor = (ms: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; ) {
      nowMs += 50;
      t.mock.timers.tick(50);
    }
  };
  start('early', 1000);
  start('no multiple of the step', 750);
  start('canceled alone', 500)();
  start('after the canceled one', 500);
  runFor(200);
  const cancel = start('canceled', 500);
  start('late', 500);
  cancel();
  runFor(2000);
  assert.deepEqual(fired, [
    'after the canceled one 10500',
    'no multiple of the step 10850',
    'early 11000',
    'late 11000',
  ]);
});

/** Returns an `until` function that runs virtual-time events until the condition holds. */
function createUntil(time: VirtualTime): ClockUnderTest['until'] {
  return async (what, condition) => {
    while (!condition()) {
      if (!time.runNext(Number.POSITIVE_INFINITY)) throw new Error(`timed out waiting for ${what}`);
    }
  };
}

clockContract('virtual clock', () => {
  const clock = new VirtualClock(Date.UTC(2026, 0, 1));
  return { clock, until: createUntil(clock.time) };
});

for (const rate of [1, 0.5, 1.1]) {
  clockContract(`simulated clock that runs ${rate} times as fast`, () => {
    const time = new VirtualTime();
    const machine = new SimMachine(time, '10.0.0.1');
    machine.startProcess();
    const clock = new SimClock(machine, new Crystal(time, rate), 0);
    return { clock, until: createUntil(time) };
  });
}

clockContract('simulated clock that changes its rate', () => {
  const time = new VirtualTime();
  const machine = new SimMachine(time, '10.0.0.1');
  machine.startProcess();
  const crystal = new Crystal(time, 1);
  const drift = (atMs: number): void =>
    time.at(atMs, () => {
      crystal.drift(crystal.rate === 2 ? 0.5 : 2);
      drift(atMs + 3);
    });
  drift(3);
  return { clock: new SimClock(machine, crystal, 0), until: createUntil(time) };
});
