/** Prepares the Picket version given with `--other`: a directory or an `npm pack` tarball. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { BoardsError, type Layout } from '../boards.ts';
import { GuardedRun } from '../cleanup/guarded-run.ts';
import type { Command } from '../commands.ts';

const MAIN = 'dist/node/cli/main.js';

export function usesOtherVersion({ boards }: Layout): boolean {
  return boards.some(({ program }) => program === 'other');
}

/** Throws BoardsError if that version does not start. */
export async function checkOtherVersion(other: string): Promise<void> {
  const run = await GuardedRun.open();
  await prepareOtherVersion(other, run).finally(() => run.close());
}

/** Checks that the version starts, and resolves to the path of its main module. */
export async function prepareOtherVersion(other: string, run: GuardedRun): Promise<string> {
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
