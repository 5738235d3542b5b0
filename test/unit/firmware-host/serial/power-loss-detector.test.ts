/** Which power losses are reported, and when: each once, and never a stale one. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import type {
  PowerLossMessage,
  RailState,
  SupervisorStatus,
} from '../../../../firmware-host/serial/messages.ts';
import { PowerLossDetector } from '../../../../firmware-host/serial/power-loss-detector.ts';
import {
  addMs,
  diffMs,
  SupervisorClock,
} from '../../../../firmware-host/serial/supervisor-clock.ts';

const BOOT = 7;
/** The supervisor's clock wraps around during these tests. */
const START = 2 ** 32 - 700;

function status(atMs: number, firstState: RailState, boot = BOOT): SupervisorStatus {
  const states: RailState[] = [firstState, 'powered', 'powered', 'powered', 'powered', 'unknown'];
  const boards = states.map((state) => ({ state, millivolts: 0, restoreInSeconds: 0 }));
  return { kind: 'status', to: 0, seq: 0, boot, now: addMs(START, atMs), errors: 0, boards };
}

function powerLoss(atMs: number, count = 0, boot = BOOT): PowerLossMessage {
  return { kind: 'powerLoss', boot, count, board: 1, now: addMs(START, atMs) };
}

describe('a power loss', () => {
  let detector = new PowerLossDetector();
  beforeEach(() => {
    detector = new PowerLossDetector();
    assert.deepEqual(detector.handleStatus(status(0, 'powered'), 1), []);
  });

  it('is reported on the first of three copies', () => {
    const reported = [0, 1, 2].map((count) =>
      detector.handlePowerLoss(powerLoss(600, count), 602 + 2 * count),
    );
    assert.deepEqual(reported, [true, false, false]);
    assert.deepEqual(detector.handleStatus(status(1000, 'lost'), 1001), []);
  });

  it('is reported each time, even before a status shows that power was back', () => {
    assert.equal(detector.handlePowerLoss(powerLoss(100), 102), true);
    assert.equal(detector.handlePowerLoss(powerLoss(160), 162), true);
  });

  for (const [name, laterMs] of [
    ['30 days', 30 * 86_400_000],
    ["one turn of the supervisor's clock", 2 ** 32],
  ] as const) {
    it(`is reported again after ${name}`, () => {
      assert.equal(detector.handlePowerLoss(powerLoss(100), 102), true);
      assert.deepEqual(detector.handleStatus(status(laterMs, 'powered'), laterMs + 1), []);
      assert.equal(detector.handlePowerLoss(powerLoss(laterMs + 100), laterMs + 102), true);
    });
  }

  it('is not reported again by a copy that a status has overtaken', () => {
    assert.deepEqual(detector.handleStatus(status(500, 'lost'), 501), [1]);
    assert.equal(detector.handlePowerLoss(powerLoss(300), 502), false);
  });

  it('is reported from a status if all three copies were lost', () => {
    assert.deepEqual(detector.handleStatus(status(500, 'lost'), 501), [1]);
    assert.deepEqual(detector.handleStatus(status(1000, 'lost'), 1001), []);
  });

  it('is not reported if the board was switched off or the wire broke', () => {
    assert.deepEqual(detector.handleStatus(status(500, 'off'), 501), []);
    assert.deepEqual(detector.handleStatus(status(600, 'lost'), 601), []);
    assert.deepEqual(detector.handleStatus(status(700, 'powered'), 701), []);
    assert.deepEqual(detector.handleStatus(status(800, 'unknown'), 801), []);
  });

  it('is ignored if its message is late, unless the board is still without power', () => {
    assert.equal(detector.handlePowerLoss(powerLoss(100), 5000), false);
    assert.equal(detector.needsConfirmation, true);
    assert.deepEqual(detector.handleStatus(status(200, 'lost'), 5000, false), []);
    assert.deepEqual(detector.handleStatus(status(4990, 'powered'), 5001), []);
    assert.equal(detector.needsConfirmation, false);

    assert.equal(detector.handlePowerLoss(powerLoss(5100), 9000), false);
    assert.deepEqual(detector.handleStatus(status(9000, 'lost'), 9001), [1]);
  });

  it('from an unknown incarnation is not reported until a status confirms it', () => {
    assert.equal(detector.handlePowerLoss(powerLoss(100, 0, 8), 102), false);
    assert.deepEqual(detector.handleStatus(status(110, 'powered', 8), 111), []);
    assert.equal(detector.handlePowerLoss(powerLoss(200, 0, 9), 202), false);
    assert.deepEqual(detector.handleStatus(status(210, 'lost', 9), 211), [1]);
  });

  it('is not reported from possibly stale messages after a timeout', () => {
    detector.reset();
    assert.deepEqual(detector.handleStatus(status(100, 'powered'), 9000, false), []);
    assert.equal(detector.handlePowerLoss(powerLoss(200), 9001), false);
    assert.deepEqual(detector.handleStatus(status(300, 'lost'), 9002, false), []);
    assert.deepEqual(detector.handleStatus(status(9010, 'powered'), 9011, true), []);
    assert.equal(detector.handlePowerLoss(powerLoss(9500), 9502), true);
  });

  it("is reported after the supervisor's clock has lost time", () => {
    assert.deepEqual(detector.handleStatus(status(500, 'powered'), 20_000, true), []);
    assert.equal(detector.clock?.estimateAt(20_100), addMs(START, 600));
    assert.equal(detector.handlePowerLoss(powerLoss(700), 20_202), true);
  });

  it('is not reported for a board first seen without power after a timeout', () => {
    detector.reset();
    assert.deepEqual(detector.handleStatus(status(9000, 'lost'), 9001), []);
  });
});

describe("the supervisor's clock", () => {
  it('is estimated from the least delayed messages, even if it runs slow or fast', () => {
    for (const speed of [0.995, 1.005]) {
      const clock = new SupervisorClock(BOOT, START, 0);
      for (let atMs = 500; atMs < 600_000; atMs += 500) {
        const delayMs = atMs % 3000 === 0 ? 40 : 0;
        clock.observe(addMs(START, Math.round(atMs * speed)), atMs + delayMs);
      }
      const now = addMs(START, Math.round(600_000 * speed));
      assert.ok(Math.abs(diffMs(now, clock.estimateAt(600_000))) < 20, `${speed}`);
      assert.ok(clock.delayOf(now, 600_300) > 250);
    }
  });
});
