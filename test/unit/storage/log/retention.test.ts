/** The write overhead of snapshots relative to the journal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSnapshotDue, SNAPSHOT_RATIO } from '../../../../node/storage/log/snapshots/retention.ts';

const MIB = 1024 * 1024;
const LOG_MIB = 4000;

/** Snapshot bytes per journal byte, given the snapshot size as a function of the bytes logged. */
function measureOverhead(snapshotBytesAt: (logBytes: number) => number): number {
  let bytesSinceSnapshot = 0;
  let lastSnapshotBytes = 0;
  let snapshotBytes = 0;
  for (let logMib = 1; logMib <= LOG_MIB; logMib += 1) {
    bytesSinceSnapshot += MIB;
    if (!isSnapshotDue({ writtenBytes: bytesSinceSnapshot, allocatedBytes: 0 }, lastSnapshotBytes))
      continue;
    lastSnapshotBytes = snapshotBytesAt(logMib * MIB);
    snapshotBytes += lastSnapshotBytes;
    bytesSinceSnapshot = 0;
  }
  assert.ok(snapshotBytes > 0, 'there were snapshots');
  return snapshotBytes / (LOG_MIB * MIB);
}

test("snapshots of a constant-size tree add at most half of the journal's bytes", () => {
  for (const mib of [1, 8, 50, 200]) {
    const ratio = measureOverhead(() => mib * MIB);
    // The first snapshot has no predecessor to be measured against.
    assert.ok(ratio <= 1 / SNAPSHOT_RATIO + mib / LOG_MIB, `${mib} MiB: ${ratio}`);
  }
});

test('snapshots of a growing tree write each new byte only once more', () => {
  for (const growth of [0.15, 0.6, 1]) {
    const ratio = measureOverhead((logBytes) => growth * logBytes);
    assert.ok(ratio <= 1 / SNAPSHOT_RATIO + growth, `${growth}: ${ratio}`);
  }
});
