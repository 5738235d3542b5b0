/** The release runner, in a repository of its own whose suites are shell commands. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import fs from 'node:fs';
import { test } from 'node:test';
import { readOrEmpty } from '../../node/common/formats/optional-files.ts';
import { readProcess } from '../../node/server/net/local/process-table.ts';
import { listReleaseSuites } from '../helpers/runner/release-suites.ts';
import { TESTS_DIR } from '../helpers/runner/test-files.ts';
import { eventually, Program } from '../helpers/system/processes.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import { FIRST_TIER } from '../suite-list.ts';

const COMMIT = 'git add . && git -c user.name=a -c user.email=a@b commit -qm a --allow-empty';

function createProject(scripts: Record<string, string>) {
  const cwd = tempDir();
  const suites = Object.entries(scripts).map(([name, it]) => {
    const tier = name === 'second' ? 2 : 1;
    return { name, tier, steps: [{ command: ['sh', '-c', it] }], minutes: it.length };
  });
  const main = `import { runRelease } from '${TESTS_DIR}/helpers/runner/release.js';
    import { stopSignal } from '${TESTS_DIR}/helpers/runner/suite-process.js';
    const suites = () => ${JSON.stringify(suites)};
    process.exitCode = await runRelease(suites, process.argv.slice(2), stopSignal());`;
  fs.writeFileSync(`${cwd}/main.mjs`, main);
  fs.writeFileSync(`${cwd}/package.json`, '{ "scripts": { "suite": "true && node main.mjs" } }');
  fs.writeFileSync(`${cwd}/.gitignore`, 'test-results\npids\n');
  const sh = (script: string) => execSync(script, { cwd, encoding: 'utf8' }).trim();
  sh(`git init -q && ${COMMIT}`);
  const release = async (...args: string[]) => {
    const program = new Program('node', ['main.mjs', ...args], { cwd });
    const { code } = await program.exited;
    return {
      code,
      text: program.output,
      ran: program.output.match(/(?<=^Running )[\w/]+/gm) ?? [],
    };
  };
  return { cwd, sh, release };
}

test('release continues after a failure, and a skipped suite has not passed', async () => {
  const skips = `env -u NODE_TEST_CONTEXT node -e "require('node:test').skip('a')"`;
  const { sh, release } = createProject({ bad: 'exit 3', skips, good: 'echo fine' });
  const { code, text } = await release();
  const commit = sh('git rev-parse --short=10 HEAD');
  assert.match(
    text,
    new RegExp(`^bad +1 +failed.*\nskips +1 +skipped.*\ngood +1 +passed +${commit}`, 'm'),
  );
  assert.equal(code, 1);
  assert.equal(sh('cat test-results/good.log; git status --porcelain'), 'fine');
  assert.deepEqual((await release()).ran, ['skips', 'bad']);
  assert.equal((await release('skips')).code, 1);
  assert.equal((await release('other')).code, 2);
});

test('a result counts only for its commit, and only if its record is intact', async () => {
  const { sh, release } = createProject({ good: 'true', edits: 'touch new' });
  assert.equal((await release('good')).code, 0);
  assert.match((await release()).text, /^edits +1 +outdated \(passed\) +\w+-dirty/m);
  assert.match((await release()).text, /commit or stash/);
  sh(COMMIT);
  assert.match((await release('--table')).text, /^good +1 +outdated \(passed\).*^0 of 2/ms);
  assert.equal((await release()).code, 0);
  sh('truncate -s 9 test-results/good.json');
  assert.deepEqual((await release()).ran, ['good']);
});

test('the second tier outlasts a fix, but not a new version or another branch', async () => {
  const { sh, release } = createProject({ first: 'true', second: 'true' });
  sh(`touch feature && ${COMMIT}`);
  const tested = sh('git rev-parse --short=10 HEAD');
  assert.deepEqual((await release('--tier', '2')).ran, ['second']);
  assert.deepEqual((await release()).ran, ['first']);
  sh(`touch fix && ${COMMIT}`);
  const { ran, text } = await release();
  assert.deepEqual(ran, ['first']);
  assert.match(text, new RegExp(`^second +2 +passed +${tested}`, 'm'));
  for (const change of ['git reset -q --hard HEAD~2', `echo '{"version":"2"}' >package.json`]) {
    sh(`${change} && ${COMMIT}`);
    assert.deepEqual((await release()).ran, ['first', 'second'], change);
  }
  assert.equal((await release('--tier', '3')).code, 2);
});

test('every name in the first tier is a suite or a trial', () => {
  const names = listReleaseSuites().flatMap(({ name, tier }) => (tier === 1 ? name : []));
  assert.deepEqual(names.sort(), [...FIRST_TIER].sort());
});

test('shards share the suites by their duration, and a group can be named', async () => {
  const { release } = createProject({ 'b/1': ':', long: 'true', 'b/2': ':', bc: ':' });
  const first = await release('--shard', '1/2');
  assert.deepEqual([first.code, first.ran], [0, ['long']]);
  assert.deepEqual((await release('--shard=2/2')).ran, ['b/1', 'b/2', 'bc']);
  assert.deepEqual((await release('b')).ran, ['b/1', 'b/2']);
  assert.equal((await release('--shard', '5/5')).code, 2);
  assert.match((await release('--shard', '3/2')).text, /--shard "3\/2" is not I\/N/);
});

for (const [signal, launcher, ...args] of [
  ['SIGTERM', 'node', 'main.mjs'],
  ['SIGTERM', 'npm', 'run', 'suite'],
  ['SIGKILL', 'node', 'main.mjs'],
] as const) {
  test(`${signal} to ${launcher} stops a suite and its children, and release resumes`, async () => {
    const child = `${signal === 'SIGTERM' ? 'setsid' : ''} tail -f /dev/null`;
    const waits = `[ -e pids ] || { ${child} & echo $PPID $$ $! >pids; wait; }`;
    const { cwd, release } = createProject({ first: 'true', waits, last: 'true' });
    const { pid } = new Program(launcher, args, { cwd });
    await eventually('the suite to start', () => readOrEmpty(`${cwd}/pids`).endsWith('\n'));
    assert.match((await release()).text, /another release run/);
    process.kill(pid, signal);
    for (const each of readOrEmpty(`${cwd}/pids`).split(' '))
      await eventually(`${each} to exit`, () => readProcess(Number(each))?.isZombie !== false);
    const { code, ran } = await release();
    assert.deepEqual({ code, ran }, { code: 0, ran: ['waits', 'last'] });
  });
}
