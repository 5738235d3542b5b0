/** Which power losses are reported, and when: each once, and never a stale one. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import type {
  PowerLossMessage,
  RailState,
  SupervisorStatus,
} from '../../../firmware-host/serial/messages.ts';
import { PowerLossDetector } from '../../../firmware-host/serial/power-loss-detector.ts';
import {
  later,
  SupervisorClock,
  sinceThen,
} from '../../../firmware-host/serial/supervisor-clock.ts';

const BOOT = 7;
/** The supervisor's clock wraps around during these tests. */
const START = 2 ** 32 - 700;

function status(atMs: number, first: RailState, boot = BOOT): SupervisorStatus {
  const states: RailState[] = [first, 'powered', 'powered', 'powered', 'powered', 'unknown'];
  const boards = states.map((state) => ({ state, millivolts: 0, restoreInSeconds: 0 }));
  return { kind: 'status', to: 0, seq: 0, boot, now: later(START, atMs), errors: 0, boards };
}

function fell(atMs: number, count = 0, boot = BOOT): PowerLossMessage {
  return { kind: 'fell', boot, count, board: 1, now: later(START, atMs) };
}

describe('a power loss', () => {
  let detector = new PowerLossDetector();
  beforeEach(() => {
    detector = new PowerLossDetector();
    assert.deepEqual(detector.status(status(0, 'powered'), 1), []);
  });

  it('is reported on the first of three copies', () => {
    const reported = [0, 1, 2].map((count) => detector.fell(fell(600, count), 602 + 2 * count));
    assert.deepEqual(reported, [true, false, false]);
    assert.deepEqual(detector.status(status(1000, 'fallen'), 1001), []);
  });

  it('is reported each time, even before a status shows that power was back', () => {
    assert.equal(detector.fell(fell(100), 102), true);
    assert.equal(detector.fell(fell(160), 162), true);
  });

  it('is reported from a status if all three copies were lost', () => {
    assert.deepEqual(detector.status(status(500, 'fallen'), 501), [1]);
    assert.deepEqual(detector.status(status(1000, 'fallen'), 1001), []);
  });

  it('is not reported if the board was switched off or the wire broke', () => {
    assert.deepEqual(detector.status(status(500, 'off'), 501), []);
    assert.deepEqual(detector.status(status(600, 'fallen'), 601), []);
    assert.deepEqual(detector.status(status(700, 'powered'), 701), []);
    assert.deepEqual(detector.status(status(800, 'unknown'), 801), []);
  });

  it('is not reported late, unless the board is still without power', () => {
    assert.equal(detector.fell(fell(100), 5000), false);
    assert.equal(detector.needsConfirmation, true);
    assert.deepEqual(detector.status(status(200, 'fallen'), 5000), []);
    assert.deepEqual(detector.status(status(4990, 'powered'), 5001), []);
    assert.equal(detector.needsConfirmation, false);

    assert.equal(detector.fell(fell(5100), 9000), false);
    assert.deepEqual(detector.status(status(9000, 'fallen'), 9001), [1]);
  });

  it('from an unknown incarnation is not reported until a status confirms it', () => {
    assert.equal(detector.fell(fell(100, 0, 8), 102), false);
    assert.deepEqual(detector.status(status(110, 'powered', 8), 111), []);
    assert.equal(detector.fell(fell(200, 0, 9), 202), false);
    assert.deepEqual(detector.status(status(210, 'fallen', 9), 211), [1]);
  });

  it('is not reported from possibly stale messages after a timeout', () => {
    detector.forget();
    assert.deepEqual(detector.status(status(100, 'powered'), 9000, false), []);
    assert.equal(detector.fell(fell(200), 9001), false);
    assert.deepEqual(detector.status(status(300, 'fallen'), 9002, false), []);
    assert.deepEqual(detector.status(status(9010, 'powered'), 9011, true), []);
    assert.equal(detector.fell(fell(9500), 9502), true);
  });

  it('is not reported for a board first seen without power after a timeout', () => {
    detector.forget();
    assert.deepEqual(detector.status(status(9000, 'fallen'), 9001), []);
  });
});

describe("the supervisor's clock", () => {
  it('follows the fastest messages, and tracks a slow or fast clock', () => {
    for (const speed of [0.995, 1.005]) {
      const clock = new SupervisorClock(BOOT, START, 0);
      for (let atMs = 500; atMs < 600_000; atMs += 500) {
        const heldUpMs = atMs % 3000 === 0 ? 40 : 0;
        clock.observe(later(START, Math.round(atMs * speed)), atMs + heldUpMs);
      }
      const now = later(START, Math.round(600_000 * speed));
      assert.ok(Math.abs(sinceThen(now, clock.nowAt(600_000))) < 20, `${speed}`);
      assert.ok(clock.latenessOf(now, 600_300) > 250);
    }
  });
});
