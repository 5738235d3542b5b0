/** The release runner, in a repository of its own whose suites are shell commands. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import fs from 'node:fs';
import { test } from 'node:test';
import { readOrEmpty } from '../../node/formats/optional-files.ts';
import { readProcess } from '../../node/net/local/process-table.ts';
import { TESTS_DIR } from '../helpers/runner/test-files.ts';
import { eventually, Program } from '../helpers/system/processes.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

const COMMIT = 'git add . && git -c user.name=a -c user.email=a@b commit -qm a --allow-empty';

function createProject(scripts: Record<string, string>) {
  const cwd = tempDir();
  const suites = Object.entries(scripts).map(([name, it]) => {
    return { name, steps: [{ command: ['sh', '-c', it] }], minutes: it.length };
  });
  const main = `import { runRelease } from '${TESTS_DIR}/helpers/runner/release.js';
    import { stopSignal } from '${TESTS_DIR}/helpers/runner/suite-process.js';
    import { SuiteInputs } from '${TESTS_DIR}/helpers/runner/suite-inputs.js';
    const all = ${JSON.stringify(suites)};
    const entryOf = ({ name }) => 'test/' + name + '.ts';
    const inputs = new SuiteInputs(all.map(entryOf));
    const keyOf = (it) => inputs.keyOf({ entries: [entryOf(it)], reads: [] }, '');
    const suites = () => all.map((it) => ({ ...it, key: keyOf(it) }));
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
  assert.match(text, new RegExp(`^bad +failed.*\nskips +skipped.*\ngood +passed +${commit}`, 'm'));
  assert.equal(code, 1);
  assert.equal(sh('cat test-results/good.log; git status --porcelain'), 'fine');
  assert.deepEqual((await release()).ran, ['skips', 'bad']);
  assert.equal((await release('skips')).code, 1);
  assert.equal((await release('other')).code, 2);
});

test('a result counts only for its inputs, and only if its record is intact', async () => {
  const { sh, release } = createProject({ good: 'true', edits: 'touch new' });
  assert.equal((await release('good')).code, 0);
  assert.match((await release()).text, /^edits +outdated \(passed\) +\w+-dirty/m);
  assert.match((await release()).text, /commit or stash/);
  sh(COMMIT);
  assert.match((await release('--table')).text, /^good +outdated \(passed\).*^0 of 2/ms);
  assert.equal((await release()).code, 0);
  sh('truncate -s 9 test-results/good.json');
  assert.deepEqual((await release()).ran, ['good']);
});

test('a change voids only the suites that it can affect', async () => {
  const { cwd, sh, release } = createProject({ a: 'true', b: 'true' });
  sh('mkdir -p test/programs docs node');
  const a = "import './shared.ts';\n// See docs/b.md.\nread('docs/a.md');";
  fs.writeFileSync(`${cwd}/test/a.ts`, a);
  fs.writeFileSync(`${cwd}/test/b.ts`, "import './shared.ts'; start('programs/child.js');");
  fs.writeFileSync(`${cwd}/test/programs/child.ts`, "read('docs/b.md');");
  sh(COMMIT);
  await release();
  for (const [files, voided] of Object.entries({
    'CHANGELOG.md docs/other.md': [],
    'docs/a.md test/a.ts': ['a'],
    'docs/b.md': ['b'],
    'test/programs/child.ts': ['b'],
    'test/shared.ts': ['a', 'b'],
    'test/unknown.ts': ['a', 'b'],
    'node/server.ts': ['a', 'b'],
  })) {
    sh(`echo | tee -a ${files} && ${COMMIT}`);
    assert.deepEqual((await release()).ran, voided, files);
  }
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
