/** Damages the journal of a stopped server, as a failing SD card would. */
import fs from 'node:fs';
import path from 'node:path';
import { JournalDamagedError } from '../../../../storage/log/errors.ts';
import { END_MARK_NAME } from '../../../../storage/log/journal/end-mark.ts';
import { readSegments } from '../../../../storage/log/journal/journal-files.ts';
import { scanSegment } from '../../../../storage/log/journal/segment-reader.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../../../storage/log/layout.ts';
import { OsDisk } from '../../../../storage/log/os-disk.ts';
import { BoardsError } from '../boards.ts';
import type { LocalBoard } from './local-board.ts';

/** Flips one bit. Takes a board instead of a path, so it can reach only files of the run. */
export function damageJournal({ name, dataDir }: LocalBoard): void {
  try {
    const segments = readSegments(new OsDisk(), journalDirectoryOf({ dataLogDir: dataDir }));
    const { segment } = [...segments].at(-1) ?? {};
    if (!segment) throw new BoardsError(`${name} has no journal yet: add "wait for all boards"`);
    // Damage to the last batch would pass for a torn write.
    const { records, provenEnd } = scanSegment(segment, null);
    const flushed = records.filter(({ end }) => end <= provenEnd);
    const { offset } = flushed[flushed.length >> 1] ?? segment.headerRecord;
    segment.bytes.writeUInt8(segment.bytes.readUInt8(offset) ^ 1, offset);
    fs.writeFileSync(segment.path, segment.bytes, { flag: 'r+', flush: true });
    // With the end mark, the server might prove that it does not need this record, and start.
    fs.rmSync(path.join(snapshotDirectoryOf({ dataDir }), END_MARK_NAME), { force: true });
  } catch (error) {
    // The journal is still damaged from an earlier step.
    if (!(error instanceof JournalDamagedError)) throw error;
  }
}
