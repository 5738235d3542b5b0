/** Damages the journal of a server that may be running. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { END_MARK_NAME } from '../../../node/storage/log/journal/end-mark.ts';

/** Overwrites the start of each segment's first batch. No start can skip that without the mark. */
export function damageJournal(dataDir: string): void {
  const directory = path.join(dataDir, 'journal');
  const names = fs.readdirSync(directory).filter((it) => it.endsWith('.seg'));
  assert.ok(names.length > 0, dataDir);
  for (const name of names) {
    const fd = fs.openSync(path.join(directory, name), 'r+');
    fs.writeSync(fd, 'damage', 4100);
    fs.closeSync(fd);
  }
  fs.rmSync(path.join(dataDir, 'snapshots', END_MARK_NAME), { force: true });
}
