/**
 * `npm run build`: compiles every module, bundles what users run, and puts the result in the place
 * of `dist` at once. Until then the former build can be used, by a peer or by `npx picket` in
 * another terminal, and nothing of it is left afterwards.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import process from 'node:process';
import { expectRecentNode } from '../deploy/bin/node-version.js';

expectRecentNode();
// After that check: an `npm ci` that has failed for it leaves no build tools.
const { bundle } = await import('./bundle.js');

const next = `.dist-${process.pid}`;
process.once('exit', () => fs.rmSync(next, { recursive: true, force: true }));
const [ofNode, ofBrowser] = await Promise.all([
  tsc('tsconfig.json', '--outDir', next),
  tsc('node/admin/page/browser'),
]);
const status = ofNode || ofBrowser;
if (status === 0) {
  await bundle(`${next}/node`);
  fs.rmSync('dist', { recursive: true, force: true });
  fs.renameSync(next, 'dist');
}
process.exitCode = status;

async function tsc(project, ...more) {
  const args = ['node_modules/typescript/lib/tsc.js', '-p', project, ...more];
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');
  return code ?? 1;
}
