/** Access to the source checkout for packaging. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { PackagingError } from './tools.ts';

/** The root of the checkout, relative to dist/deploy/debian, where this module runs. */
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

export function checkoutPath(name: string): string {
  return path.join(ROOT, name);
}

export function readCheckoutFile(name: string): string {
  return fs.readFileSync(checkoutPath(name), 'utf8');
}

/** The timestamp for all packaged files: the last commit's, so that builds are reproducible. */
export function sourceDate(): Date {
  const { SOURCE_DATE_EPOCH } = process.env;
  if (SOURCE_DATE_EPOCH !== undefined) {
    if (/^\d{1,11}$/.test(SOURCE_DATE_EPOCH)) return new Date(Number(SOURCE_DATE_EPOCH) * 1000);
    throw new PackagingError(
      `SOURCE_DATE_EPOCH is "${SOURCE_DATE_EPOCH}": give seconds since 1970, or unset it`,
    );
  }
  const git = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: ROOT, encoding: 'utf8' });
  return git.status === 0 ? new Date(Number(git.stdout) * 1000) : new Date();
}
