/** Seeds for the random suites: new for each commit, and the same when a run is repeated. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import process from 'node:process';

/** `nightly` sets PICKET_SEED_SALT to the date. Outside a git clone, the seed is always new. */
export function seedOfCommit(): string {
  const { PICKET_SEED_SALT = '' } = process.env;
  const commit = `${spawnSync('git', ['rev-parse', 'HEAD']).stdout ?? ''}` || `${Date.now()}`;
  const hash = createHash('sha256').update(commit).update(PICKET_SEED_SALT).digest();
  return String(1 + (hash.readUInt32BE() % 100_000_000));
}
