/** Regression seeds, and the command that replays a failure. */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import type { Failure } from './session.ts';

/** Reads seeds.txt: one seed per line, and `#` starts a comment. */
export function failedSeeds(): number[] {
  const file = path.join(REPO_DIR, 'test/differential/seeds.txt');
  const lines = fs.readFileSync(file, 'utf8').split('\n');
  return lines
    .map((line) => line.replace(/#.*/, '').trim())
    .filter(Boolean)
    .map(Number);
}

export function replayCommand({ seed, kept }: Failure, servers: number): string {
  const mode = servers === 1 ? '' : ' --ensemble';
  return `npm run suite -- differential --seed ${seed} --keep ${kept.join(',')}${mode}`;
}
