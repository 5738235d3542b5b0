/** The write overhead of snapshots relative to the journal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SNAPSHOT_RATIO, snapshotIsDue } from '../../../node/log/snapshots/retention.ts';

const MIB = 1024 * 1024;
const LOG_MIB = 4000;

/** Snapshot bytes per journal byte, given the snapshot size as a function of the bytes logged. */
function overhead(snapshotBytesAt: (logBytes: number) => number): number {
  let since = 0;
  let last = 0;
  let written = 0;
  for (let logMib = 1; logMib <= LOG_MIB; logMib += 1) {
    since += MIB;
    if (!snapshotIsDue({ writtenBytes: since, allocatedBytes: 0 }, last)) continue;
    last = snapshotBytesAt(logMib * MIB);
    written += last;
    since = 0;
  }
  assert.ok(written > 0, 'there were snapshots');
  return written / (LOG_MIB * MIB);
}

test("snapshots of a constant-size tree add at most half of the journal's bytes", () => {
  for (const mib of [1, 8, 50, 200]) {
    const share = overhead(() => mib * MIB);
    // The first snapshot has no predecessor to be measured against.
    assert.ok(share <= 1 / SNAPSHOT_RATIO + mib / LOG_MIB, `${mib} MiB: ${share}`);
  }
});

test('for a growing tree, new data is written once more', () => {
  for (const growth of [0.15, 0.6, 1]) {
    const share = overhead((logBytes) => growth * logBytes);
    assert.ok(share <= 1 / SNAPSHOT_RATIO + growth, `${growth}: ${share}`);
  }
});
