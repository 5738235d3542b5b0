/** Temporary directories for tests. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
// Its exit handler runs first, and kills the children that could still write to a directory.
import './processes.ts';

const dirs: string[] = [];
process.on('exit', () => {
  // Retry, because servers that were killed a moment ago may still be writing.
  for (const dir of dirs) fs.rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
});

/**
 * A new directory that is removed when this process exits. A hook of the test would run too early:
 * before the hooks that stop the servers in the directory.
 */
export function tempDir(prefix = 'picket-test-'): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), prefix));
  dirs.push(dir);
  return dir;
}
