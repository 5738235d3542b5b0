/** Which kept snapshots survive months of thinning, with right and wrong clocks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { keptName, listKept } from '../../../../node/storage/log/snapshots/kept-names.ts';
import { thin } from '../../../../node/storage/log/snapshots/kept-thinning.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 365 * DAY_MS;
const START_MS = Date.UTC(2027, 0);
const DAYS = 31;

/** A server that writes a snapshot of 4 MB for about every 4,100 writes, one a second. */
class Server {
  kept: { timeMs: number; bytes: number; realMs: number }[] = [];
  current: Server['kept'] = [];
  realMs = START_MS;
  offsetMs = 0;
  bytesMax = Number.POSITIVE_INFINITY;
  private readonly prng: Prng;

  constructor(seed: number) {
    this.prng = new Prng(seed);
  }

  run(days: number, check = (): void => {}): void {
    for (const endMs = this.realMs + days * DAY_MS; this.realMs < endMs; check()) {
      this.realMs += 3_600_000 + this.prng.below(1_000_000);
      const { realMs, bytesMax } = this;
      const nowMs = realMs + this.offsetMs;
      this.current.push({ timeMs: nowMs, bytes: 4e6, realMs });
      const files = [...this.kept, ...this.current.splice(0, this.current.length - 2)];
      this.kept = thin(files, { nowMs, days: DAYS, bytesMax });
    }
  }

  /** The longest time without a snapshot, within the last `ms`. */
  longestGapMs(ms: number): number {
    const fromMs = this.realMs - ms;
    const times = [...this.kept, ...this.current].map(({ realMs }) => Math.max(fromMs, realMs));
    return Math.max(...times.map((it, i) => it - (times[i - 1] ?? fromMs)));
  }

  get oldestDays(): number {
    return (this.realMs - (this.kept[0]?.realMs ?? this.realMs)) / DAY_MS;
  }

  assertGuarantee(label: string): void {
    assert.ok(this.longestGapMs(49 * HOUR_MS) < 3 * HOUR_MS, `${label}: yesterday`);
    assert.ok(this.longestGapMs(DAYS * DAY_MS) < 2 * DAY_MS, `${label}: the month`);
  }
}

test('a value of three hours yesterday, or of two days this month, is in a snapshot', () => {
  for (const seed of [1, 2]) {
    const server = new Server(seed);
    // A twentieth of an 8 GB card.
    server.bytesMax = 400e6;
    server.run(DAYS + 1);
    server.run(60, () => {
      server.assertGuarantee(`seed ${seed}`);
      assert.ok(server.oldestDays < DAYS && server.kept.length <= 50, `seed ${seed}`);
    });
  }
});

test('the names of kept files stay as they are stored', () => {
  const name = '0000000300001004-1799087689824-236f12fce55f81d4.snap';
  const fields = { zxid: 0x3_0000_1004, timeMs: 1_799_087_689_824, ensembleId: '236f12fce55f81d4' };
  assert.deepEqual(listKept([name, 'notes.txt']), [{ name, ...fields }]);
  assert.equal(keptName(fields), name);
});

test('too little space makes the month sparser, not shorter', () => {
  const server = new Server(3);
  server.bytesMax = 40e6;
  server.run(40, () => assert.ok(server.kept.length <= 10));
  assert.ok(server.oldestDays > 20);
});

test('a jump of the clock neither deletes everything nor keeps everything', () => {
  for (const offsetMs of [-START_MS, -YEAR_MS, -90 * DAY_MS, 32 * DAY_MS, 10 * YEAR_MS]) {
    for (const wrongDays of [0.2, 36]) {
      const label = `${offsetMs} ms for ${wrongDays} days`;
      const server = new Server(4);
      const check = (): void => assert.ok(server.oldestDays > 25 && server.oldestDays < 32, label);
      server.run(DAYS);
      server.offsetMs = offsetMs;
      server.run(wrongDays, check);
      server.offsetMs = 0;
      server.run(5, check);
    }
  }
});

test('a clock that is always wrong keeps a bounded number of files', () => {
  const [server, prng] = [new Server(5), new Prng(5)];
  server.run(10, () => {
    server.offsetMs = prng.below(100) * YEAR_MS;
  });
  assert.ok(server.kept.length > 10 && server.kept.length < 130);
});

test('states survive steps of a week until they are too old, and none survives 0 days', () => {
  const files = [0, 1000, 7 * DAY_MS].map((timeMs) => ({ timeMs, bytes: 1 }));
  const count = (day: number, days = DAYS): number =>
    thin(files, { nowMs: day * DAY_MS, days, bytesMax: 9 }).length;
  assert.deepEqual([count(7), count(28), count(35), count(7, 0)], [3, 3, 1, 0]);
});
