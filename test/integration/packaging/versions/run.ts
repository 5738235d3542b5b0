/**
 * `npm run suite -- versions [PART...]`: the unit and scenario tests and the library's guide on
 * each supported Node.js release line. Arguments select files by a part of their path. Exits with
 * code 1 if a line fails or is missing.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { nameOf, selectFiles } from '../../../helpers/runner/test-files.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { binaryOf, installNodeVersions, NODE_VERSIONS } from './node-lines.ts';

const { PATH = '' } = process.env;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Runs the tests on one release line and prints the result. */
function runTests(line: string, files: readonly string[]): boolean {
  const binary = binaryOf(line);
  const version = spawnSync(binary, ['--version'], { encoding: 'utf8' }).stdout?.trim();
  if (version === undefined || version === '') {
    print(`versions: Node ${line}: ABSENT, npm could not install it`);
    return false;
  }
  const { status } = spawnSync(binary, ['--enable-source-maps', '--test', ...files], {
    stdio: 'inherit',
    cwd: REPO_DIR,
    // Child processes must use the same Node.js.
    env: { ...process.env, PATH: [path.dirname(binary), PATH].join(path.delimiter) },
  });
  print(`versions: Node ${version}: ${status === 0 ? 'passed' : 'FAILED'}`);
  return status === 0;
}

installNodeVersions();
const parts = process.argv.slice(2);
const files = selectFiles(['unit/', 'scenario/', 'package-library']).filter(
  (file) => parts.length === 0 || parts.some((it) => nameOf(file).includes(it)),
);
if (files.length === 0) {
  print('versions: no test file in dist matches');
  process.exitCode = 1;
} else {
  const failed = NODE_VERSIONS.filter((line) => !runTests(line, files));
  if (failed.length > 0) process.exitCode = 1;
}
