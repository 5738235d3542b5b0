/** Checks that every seeded bug's patch still applies, and that the `isQuick` bugs are found. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { BUGS } from './bugs/bugs.ts';
import { searchForBug } from './bugs/hunt.ts';
import { applyPatch, patchesOf } from './bugs/mutant.ts';

const DIST = new URL('../../', import.meta.url);

test('the text of every bug occurs exactly once in the product', () => {
  for (const bug of BUGS) {
    for (const patch of patchesOf(bug)) {
      const text = fs.readFileSync(new URL(`node/${patch.file}.js`, DIST), 'utf8');
      assert.notEqual(applyPatch(bug.name, patch, text), text, bug.name);
    }
  }
});

test('a patch whose text is missing fails and asks for an update', () => {
  const patch = { file: 'core/zab/election/vote', from: 'no such text', to: '' };
  assert.throws(() => applyPatch('stale', patch, 'other text'), /must be updated/);
});

for (const bug of BUGS.filter(({ isQuick }) => isQuick === true)) {
  test(`the simulator finds ${bug.name}: ${bug.description}`, async (t) => {
    const find = await searchForBug(bug);
    assert.ok(find !== null, `the bug was not found in ${bug.seedsMax} seeds`);
    t.diagnostic(`${find.seeds} seeds: ${find.text.split('\n')[0]}`);
  });
}
