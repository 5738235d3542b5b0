/**
 * The images and packages that all trials on this machine share. An entry is named after a hash of
 * what it is made from, so it is never outdated.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const CACHE_DIR = path.join(os.tmpdir(), 'picket-board-images');
/** These change with each commit. A trial copies them as soon as it has them. */
const SHORT_LIVED = /^(?:package|provisioned)-/;
const UNUSED_MAX_MS = 60 * 60_000;

/** The folder of an entry. If it does not exist, the caller creates it atomically. */
export function cacheEntry(kind: string, inputs: readonly (string | Buffer)[]): string {
  fs.mkdirSync(CACHE_DIR, { recursive: true, mode: 0o755 });
  // Check the owner: root boots these images, and any user could have created the folder.
  if (fs.lstatSync(CACHE_DIR).uid !== 0)
    throw new Error(`${CACHE_DIR} is not owned by root: remove it`);
  const hash = createHash('sha256');
  for (const input of inputs) hash.update(`${input.length}:`).update(input);
  const dir = path.join(CACHE_DIR, `${kind}-${hash.digest('hex').slice(0, 16)}`);
  if (fs.existsSync(dir)) fs.utimesSync(dir, new Date(), new Date());
  else removeUnusedEntries();
  return dir;
}

function removeUnusedEntries(): void {
  for (const name of fs.readdirSync(CACHE_DIR).filter((it) => SHORT_LIVED.test(it))) {
    const entry = path.join(CACHE_DIR, name);
    const usedMs = fs.statSync(entry, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - usedMs > UNUSED_MAX_MS) fs.rmSync(entry, { recursive: true, force: true });
  }
}
