/** Damages a board's files in place, as a failing SD card does, and checks whether they are intact. */
import fs from 'node:fs';
import path from 'node:path';
import { END_MARK_NAME } from '../../../node/storage/log/journal/end-mark.ts';
import { readSegments } from '../../../node/storage/log/journal/journal-files.ts';
import { scanSegment } from '../../../node/storage/log/journal/segment-reader.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../../node/storage/log/layout.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { snapshotZxid } from '../../../node/storage/log/snapshots/snapshot-format.ts';
import { readHistory, unlessUnreadable } from '../../../node/storage/offline/picket-data.ts';
import type { Board } from './board.ts';

/** A recent record, the header of the oldest segment, or every snapshot. */
export type Part = 'record' | 'header' | 'snapshots';

interface Place {
  readonly file: string;
  readonly offset: number;
}

export function partsOf(board: Board): Part[] {
  return findSnapshots(board).length > 0 ? ['record', 'header', 'snapshots'] : ['record', 'header'];
}

/** Returns a function that undoes the damage. */
export function damagePart(board: Board, part: Part): () => void {
  const places = part === 'snapshots' ? findSnapshots(board) : findInJournal(board, part);
  if (places.length === 0) throw new Error(`server ${board.sid} has no ${part} to damage`);
  const fatalPlaces = board.isRunning || part === 'snapshots' ? [] : findFatalPlaces(board);
  const invert = () => places.forEach(invertByte);
  invert();
  // The operations expect a repair, but a start skips damage that it does not need.
  if (readBoardHistory(board) !== null) {
    fatalPlaces.forEach(invertByte);
    places.push(...fatalPlaces);
  }
  board.damageCount += 1;
  return invert;
}

/** Reads the files as a start would. It can be wrongly false while the server writes. */
export function isIntact(board: Board): boolean {
  const history = readBoardHistory(board);
  return history?.damagedSnapshots.length === 0 && history.skippedDamage.length === 0;
}

function readBoardHistory({ files: { dataDir } }: Board) {
  return unlessUnreadable(() => readHistory({ dataDir, dataLogDir: dataDir }));
}

/** The header of the open segment, and the end mark, which could stand in for it. */
function findFatalPlaces({ files }: Board): Place[] {
  const directory = journalDirectoryOf({ dataLogDir: files.dataDir });
  const header = [...readSegments(new OsDisk(), directory)].at(-1)?.segment?.path ?? directory;
  const mark = path.join(snapshotDirectoryOf(files), END_MARK_NAME);
  const hasMark = (fs.statSync(mark, { throwIfNoEntry: false })?.size ?? 0) > 0;
  return [header, ...(hasMark ? [mark] : [])].map((file) => ({ file, offset: 1 }));
}

function findSnapshots({ files }: Board): Place[] {
  const directory = snapshotDirectoryOf(files);
  return fs
    .readdirSync(directory)
    .filter((name) => snapshotZxid(name) !== null)
    .map((name) => path.join(directory, name))
    .map((file) => ({ file, offset: fs.statSync(file).size >> 1 }));
}

function findInJournal({ files }: Board, part: Part): Place[] {
  const directory = journalDirectoryOf({ dataLogDir: files.dataDir });
  const places = [...readSegments(new OsDisk(), directory)].flatMap(({ segment, seal }) => {
    if (segment === null) return [];
    const file = segment.path;
    if (part === 'header') return { file, offset: 0 };
    // Damage to the last batch looks like a torn write.
    const { records, provenEnd } = scanSegment(segment, seal);
    return records.filter(({ end }) => end <= provenEnd).map(({ offset }) => ({ file, offset }));
  });
  return part === 'header' ? places.slice(0, 1) : places.slice(-1);
}

function invertByte({ file, offset }: Place): void {
  const byte = Buffer.alloc(1);
  const descriptor = fs.openSync(file, 'r+');
  fs.readSync(descriptor, byte, 0, 1, offset);
  fs.writeSync(descriptor, Buffer.of(~byte.readUInt8()), 0, 1, offset);
  fs.closeSync(descriptor);
}
