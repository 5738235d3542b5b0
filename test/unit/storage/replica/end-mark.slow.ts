/** The seal and the end mark tell damage at the journal's end from a torn write, at little cost. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { JournalDamagedError, OldJournalError } from '../../../../node/storage/log/errors.ts';
import { END_MARK_NAME, readEndMark } from '../../../../node/storage/log/journal/end-mark.ts';
import { EMPTY_STATE } from '../../../../node/storage/log/journal/fold.ts';
import { readJournal } from '../../../../node/storage/log/journal/journal-reader.ts';
import {
  COPY_ON_WRITE_MARK_INTERVAL_MS,
  MARK_INTERVAL_MS,
  MarkSchedule,
} from '../../../../node/storage/log/journal/mark-schedule.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { ScrubbedStore } from '../../../helpers/storage/scrubbed-store.ts';
import type { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const MARK = `/data/snapshots/${END_MARK_NAME}`;
const BLOCK_BYTES = 4096;
const ERASE_BYTES = 128 * 1024;
const IDLE_MS = 3600;

function read(disk: SimDisk) {
  const location = { directory: '/data/journal', snapshotDirectory: '/data/snapshots', sid: 1 };
  return readJournal({ disk, ...location })?.history ?? assert.fail('no journal');
}

/** The disk after a power cut, with one file changed. */
function change(disk: SimDisk, file: string, edit: (bytes: Buffer) => Uint8Array): SimDisk {
  const copy = disk.clone();
  copy.powerCut(new Prng(1));
  copy.poke(file, edit(Buffer.from(copy.peek(file))));
  return copy;
}

function flip(offset: number): (bytes: Buffer) => Buffer {
  return (bytes) => bytes.fill((bytes[offset] ?? 0) ^ 1, offset, offset + 1);
}

for (const isCommitted of [true, false]) {
  test(`damage to an idle ${isCommitted ? 'commit' : 'proposal'} is not a torn tail`, () => {
    const server = new ScrubbedStore();
    server.write(3);
    const { offset } = server.store.journal.end;
    server.propose();
    server.disk.run();
    if (isCommitted) server.commit();
    server.run(IDLE_MS);
    assert.equal(read(server.disk).committed, isCommitted ? 4 : 3);
    const file = server.file('.seg', 0);
    for (let at = offset; at < offset + 160; at += 7) {
      const disk = change(server.disk, file, flip(at));
      try {
        assert.equal(read(disk).txns.length, 4);
        assert.equal(read(disk).skippedDamage.length, 1);
      } catch (error) {
        if (!(error instanceof JournalDamagedError)) throw error;
      }
      // The seal alone is enough, as for an earlier version.
      disk.removeSync(MARK);
      assert.throws(() => read(disk), JournalDamagedError, `byte ${at}`);
    }
    const withoutSeal = read(change(server.disk, file, flip(offset + BLOCK_BYTES)));
    assert.equal(withoutSeal.txns.length, 4);
  });
}

test('garbling the aligned 128 KiB at the end is detected, idle or under load', () => {
  for (const isIdle of [true, false]) {
    const server = new ScrubbedStore({ segmentBytes: 4 * ERASE_BYTES });
    for (let count = 0; count < (isIdle ? 45 : 80); count += 1) {
      server.write(1);
      server.clock.time.runFor(isIdle ? 1 : 800);
    }
    if (isIdle) server.run(IDLE_MS);
    const { offset } = server.store.journal.end;
    const from = offset - (offset % ERASE_BYTES);
    const file = server.file('.seg', 0);
    for (const filler of [0, 0xa5, 0xff]) {
      const disk = change(server.disk, file, (it) => it.fill(filler, from, from + ERASE_BYTES));
      assert.throws(() => read(disk), /which was flushed up to byte/);
    }
  }
});

test('a last segment that grows is not silently truncated or lost', () => {
  const server = new ScrubbedStore({ segmentBytes: 2 * ERASE_BYTES });
  for (let count = 0; count < 7; count += 1) {
    server.propose(Buffer.alloc(50_000));
    server.disk.run();
    server.commit();
  }
  const { offset } = server.store.journal.end;
  server.run(IDLE_MS);
  const [first = '', last = ''] = server.files('.seg');
  assert.ok(server.disk.peek(last).length < 2 * ERASE_BYTES + 1 && offset > 50_000);
  for (let length = 0; length < offset; length += BLOCK_BYTES) {
    const disk = change(server.disk, last, (it) => it.subarray(0, length));
    assert.throws(() => read(disk), JournalDamagedError, `${length} bytes`);
  }
  const unsealed = change(server.disk, first, (it) => it.fill(0, it.length - BLOCK_BYTES));
  for (const file of server.files('.seg').slice(1)) unsealed.removeSync(file);
  assert.throws(() => read(unsealed), OldJournalError);
});

test('a torn, damaged or missing mark is harmless', () => {
  const server = new ScrubbedStore();
  server.write(3);
  server.run(IDLE_MS);
  const cuts = [0, 3, 8, 50].map((length) => (it: Buffer) => it.subarray(0, length));
  const flips = Array.from({ length: 100 }, (_, offset) => flip(offset));
  for (const edit of [...cuts, ...flips, (it: Buffer) => it.fill(0)]) {
    const disk = change(server.disk, MARK, edit);
    assert.ok(read(disk).isMarkTorn);
    const restarted = new ScrubbedStore({}, disk);
    assert.deepEqual([restarted.tree.lastZxid, restarted.events], [3, []]);
    assert.ok(!read(disk).isMarkTorn);
  }
  server.disk.removeSync(MARK);
  assert.equal(read(server.disk).txns.length, 3);
});

test('a commit costs one flush, and an idle server writes two blocks and then nothing', () => {
  const server = new ScrubbedStore();
  const { disk } = server;
  const { flushes } = disk;
  server.write(5);
  assert.equal(disk.flushes, flushes + 5);
  server.run(IDLE_MS);
  assert.equal(disk.flushes, flushes + 7);
  const { operations } = disk;
  server.clock.time.runFor(86_400_000);
  assert.deepEqual([disk.operations, disk.pending], [operations, 0]);
});

test('a mark on a stalled disk delays no commit', () => {
  const server = new ScrubbedStore();
  const { disk } = server;
  server.write(1);
  const submit = disk.submit.bind(disk);
  let stalled = 0;
  disk.submit = () => {
    stalled += 1;
  };
  server.run(IDLE_MS);
  disk.submit = submit;
  server.write(2);
  server.run(IDLE_MS);
  assert.deepEqual([stalled, server.acknowledged, disk.pending], [1, 3, 0]);
});

test('a failed write of the mark halts the server', () => {
  const server = new ScrubbedStore();
  server.write(1);
  server.disk.failNext({ type: 'error', code: 'EIO' });
  server.run(IDLE_MS);
  assert.match(String(server.failures), /EIO/);
});

for (const [intervalMs, markBytes] of [
  [MARK_INTERVAL_MS, 32 * 1024],
  [COPY_ON_WRITE_MARK_INTERVAL_MS, 376 * 1024],
] as const) {
  test(`marks of ${markBytes} bytes cost at most 50 MB a day, and keep their interval`, () => {
    for (const gapMs of [700, 2500, 3500, 7000, 45_000, 59_000]) {
      const timers = new VirtualClock();
      let [bytes, oldestMs, windowMs] = [0, Number.POSITIVE_INFINITY, 0];
      const mark = (done: () => void): void => {
        bytes += markBytes;
        windowMs = Math.max(windowMs, timers.nowMs() - oldestMs);
        oldestMs = Number.POSITIVE_INFINITY;
        done();
      };
      const schedule = new MarkSchedule({ timers, intervalMs, mark, seal() {} });
      while (timers.nowMs() < 86_400_000 - gapMs) {
        oldestMs = Math.min(oldestMs, timers.nowMs());
        schedule.onWritten();
        timers.time.runFor(gapMs);
      }
      assert.ok(bytes > 40e6 && bytes <= 50e6, `${bytes} bytes with a write every ${gapMs} ms`);
      assert.ok(windowMs <= intervalMs + 1000, `${windowMs} ms with a write every ${gapMs} ms`);
    }
  });
}

test('the fixture of the end mark is read', () => {
  assert.deepEqual(readEndMark(new OsDisk(), path.join(REPO_DIR, 'test/fixtures/end-mark')), {
    ...{ sid: 1, seq: 2, alignment: 4096, seed: 0xfedcba98, offset: 20_480, lastCrc: 77, batch: 4 },
    state: { ...EMPTY_STATE, promisedEpoch: 3, hasVote: true },
    isFinal: false,
  });
});
