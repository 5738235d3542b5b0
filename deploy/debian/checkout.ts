/** Access to the source checkout for packaging. */
import { isUtf8 } from 'node:buffer';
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

/** Git for Windows may have turned line ends into CRLF, which breaks scripts and units. */
export function readCheckoutFile(name: string): string {
  return fs.readFileSync(checkoutPath(name), 'utf8').replaceAll('\r\n', '\n');
}

/** Like `readCheckoutFile`, but leaves binary files as they are. */
export function readCheckoutBytes(name: string): Buffer {
  const bytes = fs.readFileSync(checkoutPath(name));
  return isUtf8(bytes) && !bytes.includes(0) ? Buffer.from(readCheckoutFile(name)) : bytes;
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
  if (fs.existsSync(checkoutPath('.git'))) {
    const git = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: ROOT, encoding: 'utf8' });
    if (git.status === 0) return new Date(Number(git.stdout) * 1000);
  }
  // In a source archive, every file has the time of the commit.
  return fs.statSync(checkoutPath('package.json')).mtime;
}
