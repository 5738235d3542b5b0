/** Reads the log and the journal of a local board. */
import fs from 'node:fs';
import path from 'node:path';
import { readJournal } from '../../../log/journal/journal-reader.ts';
import { OsDisk } from '../../../log/os-disk.ts';
import type { Journal, Readable } from '../boards.ts';
import type { LocalBoard } from './local-board.ts';

export function logOf({ files, name }: LocalBoard, lines: number): Readable<readonly string[]> {
  if (!fs.existsSync(files.log)) return { whyNot: `the log of ${name} was removed with its run` };
  const all = fs.readFileSync(files.log, 'utf8').split('\n').filter(Boolean);
  return { value: all.slice(Math.max(0, all.length - lines)) };
}

/** The server must have exited. */
export function journalOf({ sid, name, dataDir, program }: LocalBoard): Readable<Journal> {
  if (program === 'apache') return { whyNot: `${name} stores its data in ZooKeeper's format` };
  try {
    const reading = readJournal({
      disk: new OsDisk(),
      directory: path.join(dataDir, 'journal'),
      snapshotDirectory: path.join(dataDir, 'snapshots'),
      sid,
    });
    if (reading === null) return { whyNot: `${name} has no journal` };
    return { value: { base: reading.history.snapshotZxid, entries: reading.history.txns } };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return { whyNot: `the journal of ${name} cannot be read: ${error.message}` };
  }
}
