/** The seeded bugs of all suites still fit the code. Most of those suites do not run in CI. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { RUNS } from '../integration/library/recipes/seeded-bugs.ts';
import { BUGS as OPERATOR_BUGS } from '../integration/operator/seeded-bugs.ts';
import { BUGS } from '../sim/bugs/bugs.ts';
import { BUG_CASES } from '../sim/bugs/lab-cases.ts';
import { makeMutant, patchSetOf } from '../sim/bugs/mutant.ts';
import { patchFiles } from '../sim/bugs/patch.ts';

const SOURCES = path.join(REPO_DIR, 'node');

test('the text of every bug occurs exactly once in the sources', () => {
  for (const bug of BUGS) patchFiles(SOURCES, [patchSetOf(bug)]);
});

test("the library's seeded bugs apply", () => {
  for (const { bugs } of RUNS) patchFiles(path.join(SOURCES, 'client/library'), bugs);
});

test("the operator's seeded bugs apply", () => {
  for (const [name, patches] of Object.entries(OPERATOR_BUGS)) {
    patchFiles(SOURCES, [{ name, patches }]);
  }
});

test("the lab's cases name existing bugs", () => {
  const known = BUGS.map(({ name }) => name);
  for (const [name] of BUG_CASES) assert.ok(known.includes(name), name);
});

test('a patch whose text is missing fails and asks for an update', () => {
  const patches = [['core/zab/election/vote', 'no such text', '']] as const;
  assert.throws(() => patchFiles(SOURCES, [{ name: 'stale', patches }]), /must be updated/);
});

// A test that cannot be loaded fails, which would count as finding the bug.
test('a mutant contains the simulator or the tests that bugs name, and all their imports', async () => {
  const bySeed = makeMutant(BUGS.find((bug) => bug.test === undefined) ?? assert.fail());
  const byTest = makeMutant(BUGS.find((bug) => bug.test !== undefined) ?? assert.fail());
  const tests = BUGS.flatMap((bug) => bug.test ?? []).map(byTest.testFile);
  const contents = [bySeed.worker, ...tests].map((file) => `import ${JSON.stringify(file)};`);
  await build({
    stdin: { contents: contents.join(''), resolveDir: REPO_DIR },
    bundle: true,
    write: false,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    logLevel: 'silent',
  });
});
