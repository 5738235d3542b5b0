/** What earlier test runs on this machine have found. Losing it only makes the next run slower. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { readOrEmpty } from '../../../node/common/formats/optional-files.ts';
import { CACHE_DIR } from '../apache/downloads.ts';

const DIR = path.join(CACHE_DIR, 'earlier-runs');

/** Empty if nothing is known. */
export function recall(key: string): string {
  return readOrEmpty(fileOf(key));
}

export function remember(key: string, value: string): void {
  fs.mkdirSync(DIR, { recursive: true });
  fs.writeFileSync(fileOf(key), value);
}

function fileOf(key: string): string {
  return path.join(DIR, createHash('sha256').update(key).digest('hex'));
}
