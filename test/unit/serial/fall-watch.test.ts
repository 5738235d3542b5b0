/** Which power losses are reported, and when: each once, and never a stale one. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { FallWatch } from '../../../firmware-host/serial/fall-watch.ts';
import type { Fell, PowerState, Status } from '../../../firmware-host/serial/messages.ts';
import {
  later,
  SupervisorClock,
  sinceThen,
} from '../../../firmware-host/serial/supervisor-clock.ts';

const BOOT = 7;
/** The supervisor's clock wraps around during these tests. */
const START = 2 ** 32 - 700;

function status(atMs: number, first: PowerState, boot = BOOT): Status {
  const states: PowerState[] = [first, 'powered', 'powered', 'powered', 'powered', 'unknown'];
  const boards = states.map((state) => ({ state, millivolts: 0, backS: 0 }));
  return { kind: 'status', to: 0, seq: 0, boot, now: later(START, atMs), errors: 0, boards };
}

function fell(atMs: number, count = 0, boot = BOOT): Fell {
  return { kind: 'fell', boot, count, board: 1, now: later(START, atMs) };
}

describe('a power loss', () => {
  let watch = new FallWatch();
  beforeEach(() => {
    watch = new FallWatch();
    assert.deepEqual(watch.status(status(0, 'powered'), 1), []);
  });

  it('is reported on the first of three copies', () => {
    const told = [0, 1, 2].map((count) => watch.fell(fell(600, count), 602 + 2 * count));
    assert.deepEqual(told, [true, false, false]);
    assert.deepEqual(watch.status(status(1000, 'fallen'), 1001), []);
  });

  it('is reported each time, even before a status shows that power was back', () => {
    assert.equal(watch.fell(fell(100), 102), true);
    assert.equal(watch.fell(fell(160), 162), true);
  });

  it('is reported from a status if all three copies were lost', () => {
    assert.deepEqual(watch.status(status(500, 'fallen'), 501), [1]);
    assert.deepEqual(watch.status(status(1000, 'fallen'), 1001), []);
  });

  it('is not reported if the board was switched off or the wire broke', () => {
    assert.deepEqual(watch.status(status(500, 'off'), 501), []);
    assert.deepEqual(watch.status(status(600, 'fallen'), 601), []);
    assert.deepEqual(watch.status(status(700, 'powered'), 701), []);
    assert.deepEqual(watch.status(status(800, 'unknown'), 801), []);
  });

  it('is not reported late, unless the board is still without power', () => {
    assert.equal(watch.fell(fell(100), 5000), false);
    assert.equal(watch.isInDoubt, true);
    assert.deepEqual(watch.status(status(200, 'fallen'), 5000), []);
    assert.deepEqual(watch.status(status(4990, 'powered'), 5001), []);
    assert.equal(watch.isInDoubt, false);

    assert.equal(watch.fell(fell(5100), 9000), false);
    assert.deepEqual(watch.status(status(9000, 'fallen'), 9001), [1]);
  });

  it('from an unknown incarnation is not reported until a status confirms it', () => {
    assert.equal(watch.fell(fell(100, 0, 8), 102), false);
    assert.deepEqual(watch.status(status(110, 'powered', 8), 111), []);
    assert.equal(watch.fell(fell(200, 0, 9), 202), false);
    assert.deepEqual(watch.status(status(210, 'fallen', 9), 211), [1]);
  });

  it('is not reported from possibly stale messages after a timeout', () => {
    watch.forget();
    assert.deepEqual(watch.status(status(100, 'powered'), 9000, false), []);
    assert.equal(watch.fell(fell(200), 9001), false);
    assert.deepEqual(watch.status(status(300, 'fallen'), 9002, false), []);
    assert.deepEqual(watch.status(status(9010, 'powered'), 9011, true), []);
    assert.equal(watch.fell(fell(9500), 9502), true);
  });

  it('is not reported for a board first seen without power after a timeout', () => {
    watch.forget();
    assert.deepEqual(watch.status(status(9000, 'fallen'), 9001), []);
  });
});

describe("the supervisor's clock", () => {
  it('follows the fastest messages, and tracks a slow or fast clock', () => {
    for (const speed of [0.995, 1.005]) {
      const clock = new SupervisorClock(BOOT, START, 0);
      for (let atMs = 500; atMs < 600_000; atMs += 500) {
        const heldUpMs = atMs % 3000 === 0 ? 40 : 0;
        clock.heard(later(START, Math.round(atMs * speed)), atMs + heldUpMs);
      }
      const now = later(START, Math.round(600_000 * speed));
      assert.ok(Math.abs(sinceThen(now, clock.nowAt(600_000))) < 20, `${speed}`);
      assert.ok(clock.latenessOf(now, 600_300) > 250);
    }
  });
});
