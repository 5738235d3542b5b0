/** Bugs in durability and recovery. */
import type { Plan, TimedFault } from '../plan.ts';
import type { Bug } from './bug.ts';

const WRITE = 'this.segments.write(bodies, committed, (error, bytes) => {';

/** The last step of recycling a segment file. */
const RECYCLED = 'this.inSeries(steps, (error) => {\n      if (error === null && isKept)';

/** Replaces faults that are unrelated to disks with bit rot. */
function addBitRot(plan: Plan): Plan {
  const faults = plan.faults.map((fault): TimedFault => {
    const { kind, atMs, forMs } = fault;
    const isUnrelated = kind === 'moveClients' || kind === 'slow' || kind === 'clockJump';
    if (!isUnrelated && kind !== 'clockDrift' && kind !== 'failStop') return fault;
    const target = 1 + (Math.floor(atMs) % plan.participants);
    const place = (Math.floor(atMs) % 1000) / 1000;
    return { kind: 'bitRot', target, how: 'bit', place, cutsPower: true, atMs, forMs };
  });
  return { ...plan, faults };
}

export const DISK_BUGS: readonly Bug[] = [
  {
    name: 'durable-before-the-flush',
    description: 'the journal reports a batch as durable when it submits the write',
    file: 'storage/log/journal/journal',
    from: WRITE,
    to: `for (const append of appends.splice(0)) append.onDurable(); ${WRITE}`,
    seedsMax: 300,
  },
  {
    name: 'never-flushed',
    description: 'the journal writes and does not flush',
    file: 'storage/log/journal/recovery',
    from: "segmentName(seq)), 'durable')",
    to: "segmentName(seq)), 'update')",
    seedsMax: 60,
  },
  {
    name: 'failed-write-ignored',
    description: 'a failed write counts as successful',
    file: 'storage/log/journal/segment-writer',
    from: 'return done(error, 0);',
    to: 'error = null;',
    seedsMax: 60,
  },
  {
    name: 'failed-write-tried-again',
    description: 'a failed write is retried, although the retry does not report lost pages',
    file: 'storage/log/journal/segment-writer',
    from: 'return done(error, 0);',
    to:
      'return this.file.datasync((again) => {' +
      'if (again !== null) return done(again, 0); this.chain = batch.chain; this.begin = null;' +
      'done(null, batch.bytes.length); });',
    seedsMax: 60,
  },
  {
    name: 'read-means-durable',
    description: 'recovery treats data as durable that may be only in the page cache',
    file: 'storage/log/journal/journal-reader',
    from: 'const { segment: last, scan } = open;',
    to:
      'const { segment: last, scan: found } = open; const scan = { ...found,' +
      'provenEnd: found.end, provenCrc: found.lastCrc, batch: found.batch + 1 };',
    seedsMax: 300,
  },
  {
    name: 'one-seed-for-all-segments',
    description: 'stale records in a recycled segment have valid checksums',
    file: 'storage/replica/store',
    from: 'newSeed: options.newSeed ??',
    to: 'newSeed: (() => 7) ??',
    seedsMax: 300,
  },
  {
    name: 'spare-used-too-early',
    description: 'a segment is recycled before its rename is durable',
    file: 'storage/log/journal/segment-pool',
    from: `(next) => disk.syncDirectory(directory, next),\n    ];\n    ${RECYCLED}`,
    to: `];\n    ${RECYCLED}`,
    seedsMax: 300,
  },
  {
    name: 'uncommitted-tail-recovered',
    description: 'recovery applies the whole log, including uncommitted transactions',
    file: 'storage/log/journal/replay',
    from: 'zxid > this.fold.committed',
    to: 'false',
    seedsMax: 60,
  },
  {
    name: 'checksums-not-checked',
    description: 'recovery accepts records with a bad checksum',
    file: 'storage/log/journal/record',
    from: 'if (crcOf(bytes, offset + 4, payloadEnd, key) !== crc) return null;',
    to: '',
    seedsMax: 80,
    narrow: addBitRot,
  },
  {
    name: 'damage-taken-for-a-torn-tail',
    description:
      'recovery truncates the journal at the first bad record, even if valid ones follow',
    file: 'storage/log/journal/segment-reader',
    from: 'if (found.batch !== holeBatch || found.type === RecordType.mark) {',
    to: 'if (false) {',
    extraPatch: {
      file: 'storage/log/journal/last-segment',
      from: 'scan.end < mark.offset',
      to: 'false',
    },
    seedsMax: 80,
    narrow: addBitRot,
  },
  {
    name: 'end-mark-ahead-of-the-journal',
    description: 'a running server marks a batch that it has not written',
    file: 'storage/log/journal/journal',
    from: 'state: this.written.state, isFinal }',
    to: 'state: this.written.state, isFinal, ...(!isFinal && { offset: 2 ** 30 }) }',
    seedsMax: 20,
  },
  {
    name: 'seal-commits-every-proposal',
    description: 'the seal of an idle journal calls its uncommitted transactions committed',
    file: 'storage/replica/store',
    from: 'journal.seal(this.committed())',
    to: 'journal.seal(journal.last)',
    seedsMax: 100,
  },
  {
    name: 'new-segment-not-flushed',
    description: 'recovery does not flush the segment that it creates',
    file: 'storage/log/journal/segment-pool',
    from: "disk.open(spare, 'durable',",
    to: "disk.open(spare, 'update',",
    seedsMax: 300,
  },
];
