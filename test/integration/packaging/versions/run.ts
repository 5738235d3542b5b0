/**
 * `npm run suite -- versions [PART...]`: the quick tests, and the slow ones that depend on
 * Node.js, on each supported release line but this one, which the other suites cover. Arguments
 * select files by a part of their path. Exits with code 1 if a line fails or is missing.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { TESTS_DIR } from '../../../helpers/runner/test-files.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { binaryOf, installNodeVersions, NODE_VERSIONS } from './node-lines.ts';

const { PATH = '' } = process.env;
/** These use Node's sockets, TLS, files, processes and module loader. */
const SLOW_PARTS = 'server replication sessions storage security http mqtt library cli'
  .split(' ')
  .map((it) => `integration/${it}/`);

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Runs the tests on one release line and prints the result. */
function runTests(line: string, args: readonly string[]): boolean {
  const binary = binaryOf(line);
  const version = spawnSync(binary, ['--version'], { encoding: 'utf8' }).stdout?.trim();
  if (version === undefined || version === '') {
    print(`versions: Node ${line}: ABSENT, npm could not install it`);
    return false;
  }
  const { status } = spawnSync(binary, [path.join(TESTS_DIR, 'run.js'), ...args], {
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
const runs =
  parts.length > 0 ? [parts] : [[], ['--slow', '--short', 'package-library', ...SLOW_PARTS]];
for (const line of NODE_VERSIONS.filter((it) => !process.version.startsWith(`v${it}.`)))
  for (const args of runs) if (!runTests(line, args)) process.exitCode = 1;
