/**
 * Binaries of the supported Node.js release lines. They come from the platform packages behind
 * npm's `node` package, which contain the binary and need no install script (npm may block those).
 * They are cached in node_modules/.cache.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';

export const NODE_VERSIONS = ['20', '22', '24', '26'] as const;

const CACHE_DIR = path.join(REPO_DIR, 'node_modules/.cache/picket-node-versions');

/** The path of a release line's binary. */
export function binaryOf(line: string): string {
  const folder = path.join(CACHE_DIR, 'node_modules', `node${line}`, 'bin');
  return path.join(folder, process.platform === 'win32' ? 'node.exe' : 'node');
}

/** Installs the missing release lines, each under its own alias. */
export function installNodeVersions(): void {
  const missingLines = NODE_VERSIONS.filter((line) => !fs.existsSync(binaryOf(line)));
  if (missingLines.length === 0) return;
  const system = process.platform === 'win32' ? 'win' : process.platform;
  const packages = missingLines.map(
    (line) => `node${line}@npm:node-${system}-${process.arch}@${line}`,
  );
  process.stdout.write(`versions: npm install ${packages.join(' ')}\n`);
  fs.mkdirSync(CACHE_DIR, { recursive: true });
  const manifest = path.join(CACHE_DIR, 'package.json');
  if (!fs.existsSync(manifest)) fs.writeFileSync(manifest, '{ "private": true }\n');
  const options = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefix', CACHE_DIR];
  spawnSync('npm', ['install', ...options, ...packages], { stdio: 'inherit' });
}
