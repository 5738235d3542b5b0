/** When the host agent kills its server, and when it does not. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { HANG_POLL_MS, HangDetector } from '../../../firmware-host/host/hang-detector.ts';

const PING_MS = 1000;

/** Simulates a host agent that polls on time and pings every second. */
class Watch {
  readonly detector = new HangDetector();
  nowMs = 5000;
  private nextPingMs = 0;

  /** Returns when and why the server was declared hung, or null if it was not within `forMs`. */
  run(
    forMs: number,
    state: string,
    answer: 'has leader' | 'has none' | 'silent',
  ): { afterMs: number; why: string } | null {
    const fromMs = this.nowMs;
    while (this.nowMs - fromMs < forMs) {
      this.nowMs += HANG_POLL_MS;
      if (this.nowMs >= this.nextPingMs) {
        this.nextPingMs = this.nowMs + PING_MS;
        this.detector.pingSent(this.nowMs);
        if (answer !== 'silent') this.detector.messageReceived(answer === 'has leader');
      }
      const why = this.detector.poll(this.nowMs, state);
      if (why !== null) return { afterMs: this.nowMs - fromMs, why };
    }
    return null;
  }
}

describe('hang detection', () => {
  it('detects a stopped process within 300 ms', () => {
    const watch = new Watch();
    assert.equal(watch.run(20_000, 'S', 'has leader'), null);
    const verdict = watch.run(20_000, 'T', 'silent');
    assert.match(verdict?.why ?? '', /stopped/);
    assert.ok((verdict?.afterMs ?? 300) < 300);
  });

  it('tolerates a busy server, but not 10 s without a response', () => {
    const watch = new Watch();
    watch.run(5000, 'S', 'has leader');
    assert.equal(watch.run(9000, 'R', 'silent'), null);
    assert.equal(watch.run(2000, 'S', 'has leader'), null);
    const verdict = watch.run(20_000, 'R', 'silent');
    assert.match(verdict?.why ?? '', /not responded for 10 s/);
    assert.ok((verdict?.afterMs ?? 0) >= 10_000);
  });

  it('exempts a server that is starting, recovering or electing a leader', () => {
    const watch = new Watch();
    assert.equal(watch.run(600_000, 'R', 'silent'), null);
    watch.run(5000, 'S', 'has none');
    assert.equal(watch.run(600_000, 'R', 'silent'), null);
  });

  it('does not count the time that a server spends waiting for its disk', () => {
    const watch = new Watch();
    watch.run(5000, 'S', 'has leader');
    assert.equal(watch.run(60_000, 'D', 'silent'), null);
    assert.equal(watch.run(9000, 'S', 'silent'), null);
    assert.notEqual(watch.run(2000, 'S', 'silent'), null);
  });

  it('exempts a server that is shutting down', () => {
    const watch = new Watch();
    watch.run(5000, 'S', 'has leader');
    watch.detector.suspend();
    assert.equal(watch.run(60_000, 'S', 'silent'), null);
  });

  it('restarts its timeouts after the host agent itself was paused', () => {
    const watch = new Watch();
    watch.run(5000, 'S', 'has leader');
    watch.run(5000, 'S', 'silent');
    assert.equal(watch.detector.poll(watch.nowMs + HANG_POLL_MS, 'T'), null);
    watch.nowMs += 3_600_000;
    assert.equal(watch.detector.poll(watch.nowMs, 'T'), null, 'the host agent was stopped too');
    assert.equal(watch.run(9500, 'S', 'silent'), null, 'responses may still be unread');
    assert.notEqual(watch.run(1000, 'S', 'silent'), null);
  });

  it('ignores a process that resumes before the next poll', () => {
    const watch = new Watch();
    for (let i = 0; i < 100; i += 1) {
      assert.equal(watch.run(HANG_POLL_MS, 'T', 'silent'), null);
      assert.equal(watch.run(HANG_POLL_MS, 'S', 'has leader'), null);
    }
  });
});
