/**
 * `run.js FILE ARGUMENT...` compiles one TypeScript tool and runs it. The full build would also
 * compile all tests, which is slow on a board.
 */
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { installMissingDependencies } from './dependencies.js';

installMissingDependencies({ isForProgram: true });
const { build } = await import('esbuild');
const [file] = process.argv.splice(2, 1);
// The tools find the checkout three levels above themselves.
const outfile = path.resolve('dist', file.replace(/\.ts$/, '.bundle.js'));
await build({
  entryPoints: [file],
  outfile,
  bundle: true,
  packages: 'external',
  // The tools read the definitions of the commands, but run none.
  external: ['*-command.ts'],
  platform: 'node',
  format: 'esm',
  logLevel: 'warning',
});
await import(pathToFileURL(outfile).href);
