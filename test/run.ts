/**
 * Runs test files. Without arguments (`npm test`) it runs all but the slow ones; `--slow` and
 * `--interop` select those suites. Other arguments select files by a part of their path, including
 * slow files and those in `interop/ecosystem`, which CI does not run.
 */
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { runFiles } from './helpers/runner/runner.ts';
import { groupFiles, TESTS_DIR, testFiles } from './helpers/runner/test-files.ts';

/** The longest files start first, so that none of them runs alone at the end. */
const START_ORDER = ['sim/', 'integration/operator/', 'tidy/manual/', 'integration/', ''];

const args = process.argv.slice(2);
const parts = args.filter((it) => it !== '--slow' && it !== '--interop');
const isInterop = args.includes('--interop');

const nameOf = (file: string): string => path.relative(TESTS_DIR, file).replaceAll(path.sep, '/');
const rank = (file: string): number => START_ORDER.findIndex((it) => nameOf(file).startsWith(it));

const tiers = isInterop ? ['interop'] : args.includes('--slow') ? ['slow'] : ['test'];
if (parts.length > 0 && tiers[0] === 'test') tiers.push('slow');
const files = tiers
  .flatMap((tier) => testFiles(['.'], `.${tier}.js`))
  .filter((file) => parts.length === 0 || parts.some((part) => nameOf(file).includes(part)));
if (files.length === 0) {
  process.stderr.write(`no test file has ${parts.join(' or ')} in its path\n`);
  process.exitCode = 2;
} else if (isInterop) {
  // Most of these files start several JVMs.
  await runFiles(files, 2);
} else {
  // Every process would read these certificates at startup, and no test needs them.
  Reflect.deleteProperty(process.env, 'NODE_EXTRA_CA_CERTS');
  // Tests mostly wait for elections and processes, so more of them run than there are CPUs.
  const concurrency = 2 * os.availableParallelism() + 1;
  await runFiles(groupFiles(files.sort((a, b) => rank(a) - rank(b))), concurrency);
}
