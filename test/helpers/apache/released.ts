/**
 * The released versions as programs, built from the history of this repository. A build is cached
 * in `node_modules/.cache`, so all test files share it and `npm ci` discards it.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** The only release whose servers, commands and programs must work beside today's. */
export const LAST_RELEASE: Release = {
  version: '0.8.0',
  commit: 'b09843a45526bbf45478a04948c1c010e2dfc104',
};

/** Oldest first. The data of each, in `test/fixtures/released-VERSION`, must open. */
export const RELEASES: readonly Release[] = [
  { version: '0.1.0', commit: '48c2553d3db4563df13dcd9aaeccae36e5d9dbdd' },
  { version: '0.2.0', commit: '8951c593a17daaf79ce1357a1fab7bcb7557cd76' },
  { version: '0.3.0', commit: 'ea8973681cbe1df4ed0d30187376a84a26a6f671' },
  { version: '0.4.0', commit: 'eccf50df34ed87746c542b6093a5869ea739d67f' },
  { version: '0.5.0', commit: '36361973d205279fc0c2d7c1d8f69cb83c2d87f1' },
  { version: '0.6.0', commit: '4cfbfb75b5d423269f109dd858f78c35feb089dd' },
  { version: '0.7.0', commit: '02f9894a7f0cb57bde99f0d9298ecacf1314020a' },
  LAST_RELEASE,
];

export function findRelease(version: string): Release {
  return RELEASES.find((it) => it.version === version) ?? assert.fail(`no release ${version}`);
}

export function isBefore(release: Release, version: string): boolean {
  return release.version.localeCompare(version, 'en', { numeric: true }) < 0;
}

/** Why the release cannot be built here, or undefined. */
export function releaseSkipReason({ commit }: Release): string | undefined {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{tree}`], { cwd: REPO_DIR });
  return status === 0 ? undefined : `this clone does not have the commit ${commit}`;
}

/** A built checkout. It is shared: do not write to it. */
export interface ReleaseBuild {
  readonly directory: string;
  readonly main: string;
}

/** Builds the release synchronously, unless it is cached. */
export function buildReleased({ commit }: Pick<Release, 'commit'>): ReleaseBuild {
  const directory = path.join(REPO_DIR, 'node_modules/.cache/picket', `release-${commit}`);
  if (!fs.existsSync(directory)) buildInto(directory, commit);
  return { directory, main: path.join(directory, 'dist/node/cli/main.js') };
}

/** `directory` appears complete or not at all. */
function buildInto(directory: string, commit: string): void {
  fs.mkdirSync(path.dirname(directory), { recursive: true });
  const scratch = fs.mkdtempSync(`${directory}.`);
  try {
    // The tests would double the time to compile.
    run('sh', ['-c', `git archive ${commit} ':!test' | tar x -C "$0"`, scratch], REPO_DIR);
    fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), path.join(scratch, 'node_modules'));
    run('npm', ['run', 'build'], scratch);
    // Virtual boards run it as an ordinary user.
    fs.chmodSync(scratch, 0o755);
    fs.renameSync(scratch, directory);
  } catch (error) {
    // Another test file may have finished first.
    if (!fs.existsSync(directory)) throw error;
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

function run(program: string, args: readonly string[], cwd: string): void {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} exited with code ${status}: ${stdout}${stderr}`);
}
