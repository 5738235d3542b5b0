/** One directory for all server files, so that nothing is left behind after Ctrl-C. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** Creates the directory and sets it as TMPDIR for this process and its children. */
export function useScratchDirectory(): string {
  const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-bench-'));
  Object.assign(process.env, { TMPDIR: scratch });
  // Retry, because servers that were killed a moment ago may still be writing.
  process.on('exit', () => fs.rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
  return scratch;
}
