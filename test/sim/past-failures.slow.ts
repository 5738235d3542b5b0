/** Regression plans and seeds: see plans/README.md. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { generatePlan, type Plan } from './plan.ts';
import { parsePlan } from './plan-file.ts';
import { run } from './run.ts';

const DIRECTORY = new URL('../../../test/sim/plans/', import.meta.url);

async function assertPasses(name: string, plan: Plan): Promise<void> {
  const { violation, trace } = await run(plan, { linesMax: 60 });
  assert.equal(violation, null, `${name}: ${violation?.message}\n${trace.join('\n')}`);
}

test('regression seeds pass', async () => {
  const text = fs.readFileSync(new URL('seeds.txt', DIRECTORY), 'utf8');
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  assert.notEqual(lines.length, 0, 'seeds.txt has no seeds');
  for (const line of lines) {
    const [, seed, seconds] = /^(\d+) (\d+) +# \S/.exec(line) ?? [];
    assert.ok(seed && seconds, `"${line}" is not of the form "17 20  # what it found"`);
    await assertPasses(`seed ${seed}`, generatePlan(Number(seed), Number(seconds) * 1000));
  }
});

test('regression plans pass', async () => {
  for (const name of fs.readdirSync(DIRECTORY).filter((file) => file.endsWith('.json'))) {
    await assertPasses(name, parsePlan(fs.readFileSync(new URL(name, DIRECTORY), 'utf8')));
  }
});
