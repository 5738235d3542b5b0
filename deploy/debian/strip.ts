/** Removes the symbols of a binary, if this machine has a tool for its architecture. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import {
  ARCHITECTURES,
  type Architecture,
  type ArchName,
  serialPortFile,
} from './architectures.ts';
import { checkoutPath } from './checkout.ts';
import { succeeds } from './tools.ts';

/** Resolves to the stripped content of `file`, or null if no tool can handle it. */
export async function strip(file: string, { binutils }: Architecture): Promise<Buffer | null> {
  const tools = [`${binutils}-strip`, 'llvm-strip'];
  // The strip of macOS cannot read Linux binaries, and may open a dialog that offers Xcode.
  if (process.platform === 'linux') tools.push('strip');
  const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-strip-'));
  const stripped = path.join(scratch, 'stripped');
  const args = ['--strip-unneeded', '--remove-section=.comment', '-o', stripped, file];
  try {
    for (const tool of tools) if (await succeeds(tool, ...args)) return fs.readFileSync(stripped);
    return null;
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

export async function canStrip(architecture: Architecture): Promise<boolean> {
  return (await strip(checkoutPath(serialPortFile(architecture)), architecture)) !== null;
}

export function stripHint(arch: ArchName): string {
  const binutils = `binutils-${ARCHITECTURES[arch].binutils.replace('_', '-')}`;
  return `that needs llvm-strip, or Debian's ${binutils}`;
}
