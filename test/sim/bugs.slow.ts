/** Checks that the simulator finds the `isQuick` seeded bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BUGS } from './bugs/bugs.ts';
import { searchForBug } from './bugs/hunt.ts';

for (const bug of BUGS.filter(({ isQuick }) => isQuick === true)) {
  test(`the simulator finds ${bug.name}: ${bug.description}`, async (t) => {
    const find = await searchForBug(bug);
    assert.ok(find !== null, `the bug was not found in ${bug.seedsMax} seeds`);
    t.diagnostic(`${find.seeds} seeds: ${find.text.split('\n')[0]}`);
  });
}
