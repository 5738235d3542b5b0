/**
 * Bits that change on a medium by themselves. They may only be such as recovery can tell from what
 * a power cut does: what was flushed last has nothing behind it that proves it, and looks like a
 * torn tail when it goes. No journal of one medium can help that, so it is never drawn.
 */
import path from 'node:path';
import type { PeerConfig } from '../../../node/config/peer-config.ts';
import { findJournal, readSegment } from '../../../node/log/journal/journal-files.ts';
import { scanSegment } from '../../../node/log/journal/segment-reader.ts';
import { snapshotZxid } from '../../../node/log/snapshots/snapshot-format.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { SECTOR_BYTES } from '../../helpers/storage/sim-inode.ts';

export interface RotOptions {
  /** Where: 0 for the first of all places, up to 1. */
  readonly place: number;
  readonly how: 'bit' | 'zeroed sector';
  /** The files are in the page cache, so that nobody sees it before the power is cut. */
  readonly isCached: boolean;
}

/** Bytes of a file that recovery must miss when they are gone. */
interface Part {
  readonly from: number;
  readonly to: number;
}

interface Place {
  readonly file: string;
  readonly parts: readonly Part[];
}

/** What has changed where; null when there is nothing on the medium that may. */
export function rot(
  disk: SimDisk,
  config: PeerConfig,
  { place, how, isCached }: RotOptions,
): string | null {
  const places = placesOf(disk, config);
  const found = places[Math.floor(place * 997) % places.length];
  if (found === undefined) return null;
  const { file, parts } = found;
  // Given up, and not yet so on the medium: nobody will read it there again.
  if (!disk.listSync(path.dirname(file)).includes(path.basename(file))) return null;
  const offset = offsetAt(parts, place);
  const content = disk.durable().readFileSync(file);
  if (how === 'bit') {
    const mask = 1 << (Math.floor(place * 8191) % 8);
    disk.rot(file, offset, Uint8Array.of((content[offset] ?? 0) ^ mask), isCached);
    return `bit ${mask} of byte ${offset} of ${file} flips`;
  }
  const start = offset - (offset % SECTOR_BYTES);
  const end = Math.min(start + SECTOR_BYTES, parts.at(-1)?.to ?? 0);
  disk.rot(file, start, new Uint8Array(end - start), isCached);
  return `bytes ${start} to ${end} of ${file} read as zeros`;
}

/** So far into the bytes of all parts: 0 for the first one, up to 1. */
function offsetAt(parts: readonly Part[], place: number): number {
  let left = Math.floor(place * parts.reduce((sum, { from, to }) => sum + to - from, 0));
  for (const { from, to } of parts) {
    if (left < to - from) return from + left;
    left -= to - from;
  }
  return (parts.at(-1)?.to ?? 1) - 1;
}

function placesOf(disk: SimDisk, { dataLogDir, dataDir, sid }: PeerConfig): Place[] {
  const copy = disk.durable();
  const journal = path.join(dataLogDir, 'journal');
  const { seqs } = findJournal(copy, journal, sid);
  const segments = seqs.map((seq) => readSegment(copy, journal, seq));
  const places = segments.map((segment, index): Place => {
    const { headerRecord, path: file } = segment;
    const { records, provenEnd } = scanSegment(
      segment,
      segments[index + 1]?.begin?.previous ?? null,
    );
    const isLast = index === segments.length - 1;
    const proven = isLast ? records.filter(({ offset }) => offset < provenEnd) : records;
    const parts = [headerRecord, ...proven].map(({ offset, end }) => ({ from: offset, to: end }));
    return { file, parts };
  });
  // Of the snapshots recovery looks at the newest. It is as likely as all of the journal.
  const snapshots = path.join(dataDir, 'snapshots');
  const newest = copy
    .listSync(snapshots)
    .filter((name) => snapshotZxid(name) !== null)
    .sort()
    .at(-1);
  if (newest === undefined) return places;
  const file = path.join(snapshots, newest);
  const snapshot = { file, parts: [{ from: 0, to: copy.readFileSync(file).length }] };
  return places.flatMap((place) => [place, snapshot]);
}
