/** When the host agent kills its server, and when it does not. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { HANG_POLL_MS, HangDetector } from '../../../../firmware-host/host/hang-detector.ts';

const PING_MS = 1000;

/** Simulates a host agent that polls on time and pings every second. */
class DetectorDriver {
  readonly detector = new HangDetector();
  nowMs = 5000;
  private nextPingMs = 0;

  /** Returns when and why the server was declared hung, or null if it was not within `forMs`. */
  run(
    forMs: number,
    state: string,
    response: 'has leader' | 'has none' | 'silent',
  ): { afterMs: number; reason: string } | null {
    const fromMs = this.nowMs;
    while (this.nowMs - fromMs < forMs) {
      this.nowMs += this.detector.pollIntervalMs;
      if (this.nowMs >= this.nextPingMs) {
        this.nextPingMs = this.nowMs + PING_MS;
        this.detector.recordPing(this.nowMs);
        if (response !== 'silent') this.detector.recordMessage(response === 'has leader');
      }
      const reason = this.detector.poll(this.nowMs, state);
      if (reason !== null) return { afterMs: this.nowMs - fromMs, reason };
    }
    return null;
  }
}

describe('hang detection', () => {
  it('polls often only while a response is overdue', () => {
    const driver = new DetectorDriver();
    const intervals = (['has leader', 'silent', 'has leader'] as const).map((response) => {
      driver.run(3000, 'S', response);
      return driver.detector.pollIntervalMs;
    });
    assert.deepEqual(intervals, [1000, 80, 1000]);
  });

  it('detects a stopped process within 2 s', () => {
    const driver = new DetectorDriver();
    assert.equal(driver.run(20_000, 'S', 'has leader'), null);
    const verdict = driver.run(20_000, 'T', 'silent');
    assert.match(verdict?.reason ?? '', /stopped/);
    assert.ok(verdict !== null && verdict.afterMs <= 2000);
  });

  it('tolerates a busy server, but not 10 s without a response', () => {
    const driver = new DetectorDriver();
    driver.run(5000, 'S', 'has leader');
    assert.equal(driver.run(9000, 'R', 'silent'), null);
    assert.equal(driver.run(2000, 'S', 'has leader'), null);
    const verdict = driver.run(20_000, 'R', 'silent');
    assert.match(verdict?.reason ?? '', /not responded for 10 s/);
    assert.ok((verdict?.afterMs ?? 0) >= 10_000);
  });

  it('exempts a server that is starting, recovering or electing a leader', () => {
    const driver = new DetectorDriver();
    assert.equal(driver.run(600_000, 'R', 'silent'), null);
    driver.run(5000, 'S', 'has none');
    assert.equal(driver.run(600_000, 'R', 'silent'), null);
  });

  it('does not count the time that a server spends waiting for its disk', () => {
    const driver = new DetectorDriver();
    driver.run(5000, 'S', 'has leader');
    assert.equal(driver.run(60_000, 'D', 'silent'), null);
    assert.equal(driver.run(9000, 'S', 'silent'), null);
    assert.notEqual(driver.run(2000, 'S', 'silent'), null);
  });

  it('exempts a server that is shutting down', () => {
    const driver = new DetectorDriver();
    driver.run(5000, 'S', 'has leader');
    driver.detector.suspend();
    assert.equal(driver.run(60_000, 'S', 'silent'), null);
  });

  it('restarts its timeouts after the host agent itself was paused', () => {
    const driver = new DetectorDriver();
    driver.run(5000, 'S', 'has leader');
    driver.run(5000, 'S', 'silent');
    assert.equal(driver.detector.poll(driver.nowMs + HANG_POLL_MS, 'T'), null);
    driver.nowMs += 3_600_000;
    assert.equal(driver.detector.poll(driver.nowMs, 'T'), null, 'the host agent was stopped too');
    assert.equal(driver.run(9500, 'S', 'silent'), null, 'responses may still be unread');
    assert.notEqual(driver.run(1000, 'S', 'silent'), null);
  });

  it('ignores a process that resumes before the next poll', () => {
    const driver = new DetectorDriver();
    for (let i = 0; i < 100; i += 1) {
      assert.equal(driver.run(HANG_POLL_MS, 'T', 'silent'), null);
      assert.equal(driver.run(HANG_POLL_MS, 'S', 'has leader'), null);
    }
  });
});
