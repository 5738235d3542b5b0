#!/usr/bin/env node
/**
 * The package's executable. It lives outside `dist` because npm does not link an executable whose
 * file is missing and never retries: one `npx picket` before the first build would leave the link
 * missing permanently. If the program cannot run, this script reports why, even on an unsupported
 * Node.js.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expectRecentNode } from './node-version.js';

const home = fileURLToPath(new URL('../..', import.meta.url));
const main = new URL('../../dist/node/cli/main.js', import.meta.url);

function howToBuild() {
  // Only a clone contains the sources.
  if (!fs.existsSync(path.join(home, 'scripts/bundle.js'))) {
    return (
      'This package was installed without being built: npm builds a package from a git URL ' +
      `only if it may run scripts.\n${howToInstallAgain()}`
    );
  }
  const isInHome = fs.realpathSync(process.cwd()) === fs.realpathSync(home);
  const relative = path.relative(process.cwd(), home);
  const folder = relative.startsWith('..') ? path.resolve(home) : relative;
  const shown = /^[\w./-]+$/.test(folder) ? folder : `'${folder}'`;
  return `Picket is not built yet: ${isInHome ? '' : `cd ${shown} && `}npm run build`;
}

/** npm records the origin of locally installed packages, but not of global ones. */
function howToInstallAgain() {
  const modules = path.dirname(home);
  try {
    const { packages } = JSON.parse(fs.readFileSync(path.join(modules, '.package-lock.json')));
    const { resolved } = packages[`node_modules/${path.basename(home)}`];
    // npm considers the package up to date until it is uninstalled, and npm 12 needs --allow-git.
    const install = `npm install --ignore-scripts=false --allow-git=root '${resolved}'`;
    return `Install it again: npm uninstall ${path.basename(home)} && ${install}`;
  } catch {
    return 'Uninstall it, and install it again with --ignore-scripts=false';
  }
}

expectRecentNode();
if (fs.existsSync(main)) {
  // Node.js 12 cannot parse a top-level `await`. The command sets its own exit code.
  process.exitCode = 1;
  void import(main.href);
} else {
  process.stderr.write(`${howToBuild()}\n`);
  process.exitCode = 2;
}
