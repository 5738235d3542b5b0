/** Prepares the Picket version given with `--other`: a directory or an `npm pack` tarball. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { BoardsError, type Layout } from '../boards.ts';
import { GuardedRun } from '../cleanup/guarded-run.ts';
import type { Command } from '../commands.ts';

const MAIN = 'dist/node/cli/main.js';

type Progress = (line: string) => void;

export function usesOtherVersion({ boards }: Layout): boolean {
  return boards.some(({ program }) => program === 'other');
}

/** Throws BoardsError if that version does not start. */
export async function checkOtherVersion(other: string, progress: Progress): Promise<void> {
  const run = await GuardedRun.open();
  await prepareOtherVersion(other, run, progress).finally(() => run.close());
}

/** Checks that the version starts, and resolves to the path of its main module. */
export async function prepareOtherVersion(
  other: string,
  run: GuardedRun,
  progress?: Progress,
): Promise<string> {
  const resolvedPath = path.resolve(other);
  const stat = fs.statSync(resolvedPath, { throwIfNoEntry: false });
  if (stat === undefined) {
    throw new BoardsError(`--other ${other} does not exist: specify a Picket directory or tarball`);
  }
  const folder = stat.isDirectory() ? resolvedPath : await unpack(resolvedPath, run);
  const main = path.join(folder, MAIN);
  if (!fs.existsSync(main)) {
    const remedy = 'specify a built Picket (npm ci && npm run build) or a tarball from npm pack';
    throw new BoardsError(`--other ${other} has no ${MAIN}: ${remedy}`);
  }
  if (folder !== resolvedPath && lacksDependencies(folder)) {
    progress?.(`Installing the dependencies of ${other} with npm.`);
    const flags = ['--omit=dev', '--ignore-scripts', '--no-audit', '--prefer-offline'];
    // Without a network, npm would retry for minutes.
    flags.push('--fetch-retries=0');
    const install: Command = ['npm', 'install', '--prefix', folder, ...flags];
    await run.execute(`install the dependencies of --other ${other}`, install);
  }
  await run.execute(`start --other ${other}`, [process.execPath, main, '--version']);
  return main;
}

async function unpack(tarball: string, run: GuardedRun): Promise<string> {
  const folder = path.join(run.dir, 'other');
  fs.mkdirSync(folder);
  const tar: Command = ['tar', '-xf', tarball, '--no-same-owner', '-C', folder];
  await run.execute(`unpack --other ${tarball}`, tar);
  const [top = '', ...rest] = fs.readdirSync(folder);
  return rest.length === 0 ? path.join(folder, top) : folder;
}

/** Version 0.1.0 does not bundle its dependencies. */
function lacksDependencies(folder: string): boolean {
  const manifest = path.join(folder, 'package.json');
  if (!fs.existsSync(manifest) || fs.existsSync(path.join(folder, 'node_modules'))) return false;
  return fs.readFileSync(manifest, 'utf8').includes('"dependencies"');
}
