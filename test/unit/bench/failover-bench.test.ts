/** The failover benchmark's calculations and table. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { computeGap, type Gap } from '../../bench/failover-gap.ts';
import { formatTable } from '../../bench/failover-table.ts';

describe('the write outage of a round', () => {
  it('is measured across all writers, and for the worst single writer', () => {
    const writers = [
      { ackedAtMs: [10, 12, 14, 40, 41], errors: 0 },
      { ackedAtMs: [11, 13, 20, 45], errors: 2 },
    ];
    assert.deepEqual(computeGap(writers, 13.5), {
      anyMs: 20,
      sinceMs: 6.5,
      beforeMs: 1,
      worstMs: 26,
      errors: 2,
    });
  });

  it('ignores gaps before the failure', () => {
    const writers = [{ ackedAtMs: [0, 50, 100, 101, 103], errors: 0 }];
    const { beforeMs, ...after } = computeGap(writers, 100);
    assert.deepEqual(after, { anyMs: 2, sinceMs: 1, worstMs: 2, errors: 0 });
    assert.equal(beforeMs, 50);
  });
});

describe('the table', () => {
  const gap = (anyMs: number): Gap => ({
    anyMs,
    sinceMs: 0,
    beforeMs: 2,
    worstMs: anyMs + 1,
    errors: 0,
  });

  it('shows medians, extremes and the ratio to the other server', () => {
    const rows = formatTable(
      [
        { server: 'Picket', end: 'kill', gaps: [30, 10, 20].map(gap) },
        { server: 'ZooKeeper', end: 'kill', gaps: [400, 200].map(gap) },
        { server: 'Picket', end: 'gasp', gaps: [5].map(gap) },
      ],
      'ZooKeeper',
    ).split('\n');
    const cells = rows.map((row) => row.split(/ {2,}/));
    assert.deepEqual(cells[1], [
      'kill',
      'Picket',
      '20.0',
      '10.0',
      '30.0',
      '21.0',
      '2.0',
      '0',
      '1/15.0',
    ]);
    assert.deepEqual(cells[2], [
      'kill',
      'ZooKeeper',
      '300.0',
      '200.0',
      '400.0',
      '301.0',
      '2.0',
      '0',
    ]);
    assert.deepEqual(cells[3], ['gasp', 'Picket', '5.0', '5.0', '5.0', '6.0', '2.0', '0']);
  });
});
