/** Lists the ways to damage a data directory, and what a start needs from each of its files. */
import path from 'node:path';
import { Prng } from '../../../node/core/prng.ts';
import { findJournal, readSegment } from '../../../node/storage/log/journal/journal-files.ts';
import { RecordType } from '../../../node/storage/log/journal/record.ts';
import { decodeRecord } from '../../../node/storage/log/journal/record-body.ts';
import { scanSegment } from '../../../node/storage/log/journal/segment-reader.ts';
import { snapshotZxid } from '../../../node/storage/log/snapshots/snapshot-format.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';

export interface Damage {
  readonly name: string;
  readonly file: string;
  /** It destroys something that no other file has, so the server may refuse to start. */
  readonly isNeeded: boolean;
  /** It is in the last blocks of the journal. */
  readonly isAtEnd: boolean;
  readonly content: () => Uint8Array;
}

interface Span {
  readonly offset: number;
  readonly end: number;
}

const BLOCK_BYTES = 4096;
const ERASE_BYTES = 128 * 1024;
const [DATA, JOURNAL, SNAPSHOTS] = ['/data', '/data/journal', '/data/snapshots'];

export function listFiles(disk: SimDisk): string[] {
  return [DATA, JOURNAL, SNAPSHOTS].flatMap((directory) =>
    disk.listSync(directory).map((name) => path.posix.join(directory, name)),
  );
}

export function listDamage(disk: SimDisk): Damage[] {
  const segments = readRecords(disk);
  const last = [...segments.keys()].at(-1);
  return listFiles(disk).flatMap((file) => {
    const bytes = disk.peek(file);
    const segment = segments.get(file);
    const regions = segment?.records ?? split(bytes.length, bytes.length > 512 ? BLOCK_BYTES : 1);
    const isNeeded = segment?.isNeeded ?? file === '/data/voters';
    const end = regions.at(-1)?.end ?? 0;
    // A segment that is cut where its next batch would begin may have had one.
    const isCutAtEnd = (name: string, from: number): boolean =>
      file === last && name === 'truncation' && from < end + BLOCK_BYTES;
    return changesOf(bytes, regions).map(({ name, from, to, content }) => ({
      name: `${name} at byte ${from} of ${file}`,
      file,
      isNeeded:
        isCutAtEnd(name, from) ||
        (isNeeded && regions.some((it) => it.offset < to && from < it.end)),
      isAtEnd: file === last && from < end && to > end - 2 * BLOCK_BYTES,
      content,
    }));
  });
}

/** A segment is needed from the first one with a transaction that the newest snapshot lacks. */
function readRecords(disk: SimDisk): Map<string, { records: Span[]; isNeeded: boolean }> {
  const covered = Math.max(0, ...disk.listSync(SNAPSHOTS).map((it) => snapshotZxid(it) ?? 0));
  const { seqs, seals } = findJournal(disk, JOURNAL, null);
  let isNeeded = false;
  return new Map(
    seqs.map((seq) => {
      const segment = readSegment(disk, JOURNAL, seq);
      const { records } = scanSegment(segment, seals.get(seq) ?? null);
      isNeeded ||= records
        .filter(({ type }) => type === RecordType.txn)
        .map((it) => decodeRecord(it))
        .some((it) => it.type === 'txn' && it.zxid > covered);
      return [segment.path, { records: [segment.headerRecord, ...records], isNeeded }];
    }),
  );
}

function changesOf(bytes: Uint8Array, regions: readonly Span[]) {
  const prng = new Prng(bytes.length);
  const change = (name: string, from: number, to: number, byteAt: (at: number) => number) => ({
    name,
    from,
    to,
    content: () => {
      const copy = bytes.slice();
      for (let at = from; at < to; at += 1) copy[at] = byteAt(at);
      return copy;
    },
  });
  const overwrite = (size: string, { offset, end }: Span) => [
    change(`${size} of zeros`, offset, end, () => 0),
    change(`${size} of ones`, offset, end, () => 0xff),
    change(`${size} of noise`, offset, end, (at) => new Prng(at).below(256)),
  ];
  // Of the unused space behind the records, the first and the last block stand for the rest.
  const usedBytes = regions.at(-1)?.end ?? 0;
  const blocks = split(bytes.length, BLOCK_BYTES).filter(
    ({ offset, end }) => offset < usedBytes + BLOCK_BYTES || end === bytes.length,
  );
  const bits = [...regions, ...blocks].map(({ offset, end }) => offset + prng.below(end - offset));
  const cuts = [...blocks, ...regions].map(({ offset }) => offset);
  return [
    ...bits.map((at) => {
      const bit = prng.below(8);
      return change(`flipped bit ${bit}`, at, at + 1, () => (bytes[at] ?? 0) ^ (1 << bit));
    }),
    // The contents matter most at the end, where they may look like unused space.
    ...blocks.flatMap((it, index) =>
      overwrite('a block', it).filter(
        (_, kind) => index >= blocks.length - 5 || kind === index % 3,
      ),
    ),
    ...(blocks.length > 1 ? split(bytes.length, ERASE_BYTES) : []).flatMap((it) =>
      overwrite('128 KiB', it),
    ),
    ...[...new Set(cuts)].map((from) => ({
      name: 'truncation',
      from,
      to: bytes.length,
      content: () => bytes.slice(0, from),
    })),
  ];
}

function split(length: number, size: number): Span[] {
  return Array.from({ length: Math.ceil(length / size) }, (_, index) => ({
    offset: index * size,
    end: Math.min(length, (index + 1) * size),
  }));
}
