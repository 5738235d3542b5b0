/** The stages of `.ci/run`, with stand-ins for the programs that it calls, and the workflow. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { ROOT, readFile } from '../helpers/repository/source-files.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

const STAND_IN = `#!/bin/sh
call="\${0##*/} $*"
[ "$call" != 'npm run --silent packaged-node' ] || { echo /nowhere; exit; }
echo "called $call" >&2
echo "# tests of $call"
[ "$call" != "$FAILING" ]
`;

function runCi(args: readonly string[], FAILING = '') {
  const dir = tempDir();
  for (const name of ['npm', 'node', 'apt-get', 'python3'])
    fs.writeFileSync(path.join(dir, name), STAND_IN, { mode: 0o755 });
  fs.mkdirSync(`${dir}/.ci`);
  fs.writeFileSync(`${dir}/.ci/run`, readFile('.ci/run').text.replaceAll('/usr/sbin', dir));
  const env = { PATH: `${dir}:/usr/bin:/bin`, FAILING };
  const result = spawnSync('bash', [`${dir}/.ci/run`, ...args], { env, encoding: 'utf8' });
  assert.ok(!fs.existsSync(`${dir}/policy-rc.d`));
  const calls: string[] = result.stderr.match(/(?<=^called ).*/gm) ?? [];
  return { ...result, calls };
}

const STAGES = spawnSync(`${ROOT}/.ci/run`, ['--list'], { encoding: 'utf8' }).stdout.match(/.+/g);

test('without arguments, it times every stage, lints first, and ends with the totals', () => {
  const { status, stdout, calls } = runCi([]);
  assert.equal(status, 0);
  assert.deepEqual(stdout.match(/(?<=^=== )\w+(?= +\d+ min \d\d s {2}passed$)/gm), STAGES);
  assert.deepEqual(calls.slice(0, 2), ['npm ci --no-audit --no-fund', 'npm run lint']);
  assert.ok(calls.indexOf('npm test --') < calls.findIndex((it) => it.includes(' zookeeper ')));
  assert.equal(calls.filter((it) => /^npm (ci|run suite -- install)/.test(it)).length, 2);
  assert.match(stdout, /\n# tests of npm run suite -- interop --short\n$/);
});

test('a failing stage ends the run, and is named', () => {
  const { status, stdout, calls } = runCi([], 'npm test --');
  assert.equal(status, 1);
  assert.equal(calls.at(-1), 'npm test --');
  assert.match(stdout, /\nlint .*passed\nquick .*FAILED\n# tests of npm test --\n$/);
});

test('a shard installs what it needs, and an unknown stage runs nothing', () => {
  const { calls } = runCi(['slow=2/3']);
  assert.deepEqual(calls.slice(-2), [
    'npm run suite -- install zookeeper kazoo boards',
    'npm run suite -- slow --short --shard 2/3',
  ]);
  for (const stage of ['slwo', 'lint=1/2', 'slow=1', 'slow=0/3', 'slow=4/3']) {
    const { status, stderr, calls } = runCi(['lint', stage]);
    assert.match(stderr, /^unknown stage .*choose from lint quick/);
    assert.deepEqual([status, calls], [2, []]);
  }
});

test('the workflow runs every shard of every stage', () => {
  const jobs: string[] = parse(readFile('.github/workflows/tests.yml').text).jobs.ci.strategy.matrix
    .stage;
  const expected = STAGES?.flatMap((stage) => {
    const { length } = jobs.filter((it) => it.startsWith(`${stage}=`));
    return length === 0 ? stage : Array.from({ length }, (_, i) => `${stage}=${i + 1}/${length}`);
  });
  assert.deepEqual(jobs, expected);
});
