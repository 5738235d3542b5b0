/** Contract tests for every Clock, real or simulated. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../node/core/clock.ts';

export interface ClockUnderTest {
  readonly clock: Clock;
  readonly until: (what: string, condition: () => boolean) => Promise<void>;
}

/** The kernel's timers and its monotonic clock have different granularities. */
const STEP_MS = 1;
/** Exceeds the 24.8-day limit of Node.js timers. */
const FAR_MS = 2 ** 31 + 1;

export function clockContract(name: string, make: () => ClockUnderTest): void {
  const check = (what: string, body: (on: ClockUnderTest) => Promise<void>): void => {
    test(`${name}: ${what}`, async () => await body(make()));
  };

  check('time is monotonic, and a timer never fires early', async ({ clock, until }) => {
    const times: number[] = [clock.monotonicMs()];
    const startMs = clock.nowMs();
    for (const delayMs of [0, 1, 5, 20]) {
      let doneMs = -1;
      clock.after(delayMs, () => {
        doneMs = clock.nowMs();
      });
      const beganMs = clock.nowMs();
      await until('the timer to fire', () => doneMs >= 0);
      assert.ok(doneMs - beganMs >= delayMs - STEP_MS, `${doneMs - beganMs} of ${delayMs} ms`);
      times.push(clock.monotonicMs());
    }
    assert.ok(clock.nowMs() >= startMs + 26 - 4 * STEP_MS);
    assert.deepEqual(
      times,
      times.toSorted((a, b) => a - b),
    );
  });

  check('a date is in whole milliseconds since 1970', async ({ clock }) => {
    assert.ok(Number.isInteger(clock.wallMs()));
    assert.ok(clock.wallMs() > Date.UTC(2020, 0, 1));
  });

  check('timers fire in deadline order, and in creation order on ties', async (on) => {
    const order: string[] = [];
    const note = (what: string) => () => void order.push(what);
    on.clock.after(60, note('60'));
    on.clock.after(30, note('30'));
    on.clock.after(5, note('5'));
    on.clock.after(5, note('5 again'));
    await on.until('all callbacks to run', () => order.length === 4);
    assert.deepEqual(order, ['5', '5 again', '30', '60']);
  });

  check('a callback never runs synchronously', async ({ clock, until }) => {
    const ran: string[] = [];
    let isCalling = true;
    const run = (what: string) => () => {
      assert.equal(isCalling, false);
      ran.push(what);
    };
    clock.after(0, run('0'));
    clock.after(-5, run('past'));
    clock.afterIteration(run('first iteration'));
    clock.afterIteration(run('second iteration'));
    isCalling = false;
    await until('all callbacks to run', () => ran.length === 4);
    assert.ok(ran.indexOf('first iteration') < ran.indexOf('second iteration'));
  });

  check('a canceled timer does not fire; canceling is idempotent', async ({ clock, until }) => {
    const ran: string[] = [];
    const cancel = clock.after(5, () => ran.push('canceled immediately'));
    cancel();
    const cancelLater = clock.after(20, () => ran.push('cancelled by another'));
    clock.after(5, () => cancelLater());
    const cancelSame = clock.after(10, () => {
      ran.push('cancels itself');
      cancelSame();
    });
    clock.after(40, () => ran.push('last'));
    await until('the last timer to fire', () => ran.includes('last'));
    cancel();
    cancelSame();
    assert.deepEqual(ran, ['cancels itself', 'last']);
  });

  check('a deadline that is weeks away does not fire immediately', async ({ clock, until }) => {
    let isDue = false;
    let hasPassed = false;
    const cancel = clock.after(FAR_MS, () => {
      isDue = true;
    });
    clock.after(30, () => {
      hasPassed = true;
    });
    await until('the short timer to fire', () => hasPassed);
    assert.equal(isDue, false);
    cancel();
  });
}
