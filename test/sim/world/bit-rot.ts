/**
 * Bit rot, injected only where recovery can distinguish it from a power cut. The last flushed batch
 * is damaged only once the end mark covers it, because it would otherwise look like a torn tail.
 */
import path from 'node:path';
import type { PeerConfig } from '../../../node/common/config/peer-config.ts';
import { readEndMark } from '../../../node/storage/log/journal/end-mark.ts';
import { findJournal, readSegment } from '../../../node/storage/log/journal/journal-files.ts';
import { RecordType } from '../../../node/storage/log/journal/record.ts';
import { scanSegment } from '../../../node/storage/log/journal/segment-reader.ts';
import { readRepairFence } from '../../../node/storage/log/repair-fence.ts';
import { snapshotZxid } from '../../../node/storage/log/snapshots/snapshot-format.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { SECTOR_BYTES } from '../../helpers/storage/sim-inode.ts';

export interface RotOptions {
  /** Position among all eligible bytes, from 0 to 1. */
  readonly place: number;
  readonly how: 'bit' | 'zeroed sector';
  /** The files are in the page cache, so the damage is invisible until a power cut. */
  readonly isCached: boolean;
}

/** A start skips damage in parts of the `journal`, but not in a `transaction` above its snapshot. */
export type DamagedPart = 'journal' | 'transaction' | 'newest snapshot' | 'all snapshots';

/** A byte range whose loss recovery must detect. */
interface ByteRange {
  readonly from: number;
  readonly to: number;
}

interface EligibleFile {
  readonly file: string;
  readonly parts: readonly ByteRange[];
}

/** Corrupts the disk and describes the damage; returns null if no data is eligible. */
export function injectBitRot(
  disk: SimDisk,
  config: PeerConfig,
  options: RotOptions,
): string | null {
  // Recovery reads only the newest snapshot. It gets the same weight as the whole journal.
  const newest = snapshotFiles(disk, config).slice(-1);
  const files = journalFiles(disk, config).flatMap((segment) => [segment, ...newest]);
  return corruptOne(disk, files, options);
}

/** Corrupts the chosen part of the data, and describes the damage to each file. */
export function injectDamage(
  disk: SimDisk,
  config: PeerConfig,
  options: RotOptions & { readonly what: DamagedPart },
): string[] {
  const { what } = options;
  const snapshots = snapshotFiles(disk, config).slice(what === 'all snapshots' ? 0 : -1);
  const choices =
    what === 'journal' || what === 'transaction'
      ? [journalFiles(disk, config, what)]
      : snapshots.map((it) => [it]);
  return choices.flatMap((files) => corruptOne(disk, files, options) ?? []);
}

function corruptOne(
  disk: SimDisk,
  files: readonly EligibleFile[],
  { place, how, isCached }: RotOptions,
): string | null {
  const target = files[Math.floor(place * 997) % files.length];
  if (target === undefined) return null;
  const { file, parts: ranges } = target;
  // Skip a file that has been deleted, although not yet durably: it will not be read again.
  if (!disk.listSync(path.dirname(file)).includes(path.basename(file))) return null;
  const offset = computeOffset(ranges, place);
  const content = disk.durableView().readFileSync(file);
  if (how === 'bit') {
    const mask = 1 << (Math.floor(place * 8191) % 8);
    disk.corrupt(file, offset, Uint8Array.of((content[offset] ?? 0) ^ mask), isCached);
    return `bit ${mask} of byte ${offset} of ${file} flips`;
  }
  const start = offset - (offset % SECTOR_BYTES);
  const end = Math.min(start + SECTOR_BYTES, ranges.at(-1)?.to ?? 0);
  disk.corrupt(file, start, new Uint8Array(end - start), isCached);
  return `bytes ${start} to ${end} of ${file} read as zeros`;
}

/** The file offset at fraction `place` of all parts. */
function computeOffset(ranges: readonly ByteRange[], place: number): number {
  let remaining = Math.floor(place * ranges.reduce((sum, { from, to }) => sum + to - from, 0));
  for (const { from, to } of ranges) {
    if (remaining < to - from) return from + remaining;
    remaining -= to - from;
  }
  return (ranges.at(-1)?.to ?? 1) - 1;
}

function journalFiles(
  disk: SimDisk,
  { dataDir, dataLogDir, sid }: PeerConfig,
  what: 'journal' | 'transaction' = 'journal',
): EligibleFile[] {
  const copy = disk.durableView();
  // An interrupted repair has left only part of the journal, which no start will read.
  if (readRepairFence(copy, path.join(dataDir, 'snapshots')) !== null) return [];
  const journal = path.join(dataLogDir, 'journal');
  const { seqs } = findJournal(copy, journal, sid);
  const mark = readEndMark(copy, path.join(dataDir, 'snapshots'));
  const markedEnd = mark !== 'torn' && mark?.seq === seqs.at(-1) ? (mark?.offset ?? 0) : 0;
  const segments = seqs.map((seq) => readSegment(copy, journal, seq));
  return segments.flatMap((segment, index): EligibleFile[] => {
    const { headerRecord, path: file } = segment;
    const { records, provenEnd } = scanSegment(
      segment,
      segments[index + 1]?.begin?.previous ?? null,
    );
    const isLast = index === segments.length - 1;
    const proven = isLast
      ? records.filter(({ offset }) => offset < Math.max(provenEnd, markedEnd))
      : records;
    // Right after its first batch, nothing outside a segment may show yet that it was ever used.
    const isNew = isLast && index > 0 && proven.length === 0 && markedEnd === 0;
    const eligible =
      what === 'journal'
        ? [...(isNew ? [] : [headerRecord]), ...proven]
        : proven.filter(({ type }) => type === RecordType.txn);
    const ranges = eligible.map(({ offset, end }) => ({ from: offset, to: end }));
    return ranges.length === 0 ? [] : [{ file, parts: ranges }];
  });
}

/** Oldest first. */
function snapshotFiles(disk: SimDisk, { dataDir }: PeerConfig): EligibleFile[] {
  const copy = disk.durableView();
  const directory = path.join(dataDir, 'snapshots');
  return copy
    .listSync(directory)
    .filter((name) => snapshotZxid(name) !== null)
    .map((name) => path.join(directory, name))
    .map((file) => ({ file, parts: [{ from: 0, to: copy.readFileSync(file).length }] }));
}
