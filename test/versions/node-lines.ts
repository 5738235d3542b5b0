/**
 * The Node lines that Picket promises to run on, each as a binary. They come from npm, from the
 * platform packages behind npm's `node` package: those carry the binary itself and need no install
 * script, which npm may hold back. They are kept in node_modules/.cache, so only the first use
 * downloads.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { REPO_DIR } from '../helpers/servers/picket.ts';

export const LINES = ['20', '22', '24'] as const;

const CACHE_DIR = path.join(REPO_DIR, 'node_modules/.cache/picket-node-versions');

/** Where npm puts the binary of a line. */
export function binaryOf(line: string): string {
  const folder = path.join(CACHE_DIR, 'node_modules', `node${line}`, 'bin');
  return path.join(folder, process.platform === 'win32' ? 'node.exe' : 'node');
}

/** Installs the lines that are not there yet, each under a name of its own. */
export function installLines(): void {
  const absent = LINES.filter((line) => !fs.existsSync(binaryOf(line)));
  if (absent.length === 0) return;
  const system = process.platform === 'win32' ? 'win' : process.platform;
  const wanted = absent.map((line) => `node${line}@npm:node-${system}-${process.arch}@${line}`);
  process.stdout.write(`versions: npm install ${wanted.join(' ')}\n`);
  fs.mkdirSync(CACHE_DIR, { recursive: true });
  const manifest = path.join(CACHE_DIR, 'package.json');
  if (!fs.existsSync(manifest)) fs.writeFileSync(manifest, '{ "private": true }\n');
  const options = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefix', CACHE_DIR];
  spawnSync('npm', ['install', ...options, ...wanted], { stdio: 'inherit' });
}
