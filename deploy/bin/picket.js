#!/usr/bin/env node
/**
 * The package's command. It is not in `dist`, because npm links no command whose file is missing
 * and never looks again: after one `npx picket` before the first build there would be none for
 * ever. Where the program cannot run, it says what is missing, also under a Node.js that is too old
 * for it.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expectRecentNode } from './node-version.js';

const home = fileURLToPath(new URL('../..', import.meta.url));
const main = new URL('../../dist/node/cli/main.js', import.meta.url);

function howToBuild() {
  // Sources are in a clone only.
  if (!fs.existsSync(path.join(home, 'scripts/bundle.js'))) {
    return (
      'This package was installed without its program: npm builds it from a git URL only where it ' +
      `may run scripts.\n${howToInstallAgain()}`
    );
  }
  const hasTools = fs.existsSync(path.join(home, 'node_modules/.bin/tsc'));
  const steps = hasTools
    ? 'npm run build'
    : 'npm ci --include=dev --ignore-scripts && npm run build';
  const isThere = fs.realpathSync(process.cwd()) === fs.realpathSync(home);
  const relative = path.relative(process.cwd(), home);
  const folder = relative.startsWith('..') ? path.resolve(home) : relative;
  const shown = /^[\w./-]+$/.test(folder) ? folder : `'${folder}'`;
  return `Picket is not built yet: ${isThere ? '' : `cd ${shown} && `}${steps}`;
}

/** npm notes in a folder where a package came from; it notes nothing for global ones. */
function howToInstallAgain() {
  const modules = path.dirname(home);
  try {
    const { packages } = JSON.parse(fs.readFileSync(path.join(modules, '.package-lock.json')));
    const { resolved } = packages[`node_modules/${path.basename(home)}`];
    // npm takes it for up to date until it is gone, and version 12 wants to be told to use git.
    const install = `npm install --ignore-scripts=false --allow-git=root '${resolved}'`;
    return `Install it again: npm uninstall ${path.basename(home)} && ${install}`;
  } catch {
    return 'Uninstall it, and install it again with --ignore-scripts=false';
  }
}

expectRecentNode();
if (fs.existsSync(main)) {
  // Node.js 12 could not read this file with an `await` here. The command sets its own exit code.
  process.exitCode = 1;
  void import(main.href);
} else {
  process.stderr.write(`${howToBuild()}\n`);
  process.exitCode = 2;
}
