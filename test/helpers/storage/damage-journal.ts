/** Damages the journal of a server that may be running. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';

/** Overwrites a part of the oldest segment's first batch. */
export function damageJournal(dataDir: string): void {
  const directory = path.join(dataDir, 'journal');
  const name = fs.readdirSync(directory).find((it) => it.endsWith('.seg')) ?? assert.fail(dataDir);
  const fd = fs.openSync(path.join(directory, name), 'r+');
  fs.writeSync(fd, 'damage', 4100);
  fs.closeSync(fd);
}
