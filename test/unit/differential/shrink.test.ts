/** Shrinking a failing differential run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shrink } from '../../differential/shrink.ts';

const ITEMS = Array.from({ length: 100 }, (_, i) => i);

test('keeps only the items that the failure needs, in order', async () => {
  const required = [3, 50, 51, 99];
  const fails = async (remaining: readonly number[]): Promise<boolean> =>
    required.every((item) => remaining.includes(item));
  assert.deepEqual(await shrink(ITEMS, fails, 1000), required);
});

test('stops after the given number of tries, with a run that still fails', async () => {
  let tries = 0;
  const fails = async (remaining: readonly number[]): Promise<boolean> => {
    tries += 1;
    return remaining.includes(60);
  };
  const remaining = await shrink(ITEMS, fails, 3);
  assert.ok(tries <= 3, `${tries} tries`);
  assert.ok(remaining.includes(60) && remaining.length < ITEMS.length);
});

test('keeps everything if the failure does not recur', async () => {
  assert.deepEqual(await shrink(ITEMS, async () => false, 1000), ITEMS);
});
