/** The host agent never sends a dying gasp for an incarnation that may be alive. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { IncarnationTracker } from '../../../../firmware-host/host/incarnation-tracker.ts';

const HOUR_MS = 3_600_000;

function buildReport(
  localId: string,
  remoteId: string,
): { sid: number; runs: Map<number, string> } {
  const runs = new Map([
    [1, localId],
    [2, remoteId],
  ]);
  return { sid: 1, runs };
}

describe('a dying gasp on behalf of a server', () => {
  it('names the incarnation of the exited process, once', () => {
    const tracker = new IncarnationTracker();
    assert.equal(
      tracker.handleProcessExit('p1'),
      null,
      'the server never reported its incarnation',
    );
    tracker.record(0, 'p1', buildReport('a1', 'b1'));
    assert.equal(tracker.handleProcessExit('p0'), null);
    assert.deepEqual(tracker.handleProcessExit('p1'), { sid: 1, boot: 'a1' });
    assert.equal(tracker.handleProcessExit('p1'), null);
  });

  it('never names the incarnation of the next process', () => {
    const tracker = new IncarnationTracker();
    tracker.record(0, 'p1', buildReport('a1', 'b1'));
    tracker.record(1, 'p2', buildReport('a2', 'b1'));
    assert.equal(tracker.handleProcessExit('p1'), null);
    assert.deepEqual(tracker.handleProcessExit('p2'), { sid: 1, boot: 'a2' });
  });

  it('names the incarnation that started before its board lost power', () => {
    const tracker = new IncarnationTracker();
    assert.equal(tracker.handlePowerLoss(0, 2), null, 'the incarnation of server 2 is unknown');
    tracker.record(0, 'p1', buildReport('a1', 'b1'));
    assert.deepEqual(tracker.handlePowerLoss(HOUR_MS, 2), { sid: 2, boot: 'b1' });
    assert.equal(tracker.handlePowerLoss(HOUR_MS + 5, 2), null);
  });

  it('never names an incarnation that may have started after the power loss', () => {
    const tracker = new IncarnationTracker();
    tracker.record(0, 'p1', buildReport('a1', 'b1'));
    tracker.record(HOUR_MS, 'p1', buildReport('a1', 'b2'));
    assert.equal(tracker.handlePowerLoss(HOUR_MS + 1000, 2), null);
    assert.deepEqual(tracker.handlePowerLoss(HOUR_MS + 2000, 2), { sid: 2, boot: 'b2' });
  });

  it('never reports a power loss for the local board', () => {
    const tracker = new IncarnationTracker();
    tracker.record(0, 'p1', buildReport('a1', 'b1'));
    assert.equal(tracker.handlePowerLoss(HOUR_MS, 1), null);
  });
});
