import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../node/core/prng.ts';
import { HASHED_LENGTH_MAX, TextMap } from '../../../node/core/text-map.ts';
import { cpuTimeMs } from '../../helpers/system/cpu-time.ts';

test('behaves like a Map for keys of any length', () => {
  const prng = new Prng(3);
  const map = new TextMap<number>();
  const model = new Map<string, number>();
  const lengths = [0, 5, HASHED_LENGTH_MAX - 1, HASHED_LENGTH_MAX, HASHED_LENGTH_MAX + 1];
  const randomKey = () => {
    const length = prng.pick([...lengths, 2 * HASHED_LENGTH_MAX, 2 * HASHED_LENGTH_MAX + 1]);
    return `${prng.pick(['a', 'b'])}${'x'.repeat(length)}${prng.pick(['a', 'b'])}`;
  };
  for (let step = 0; step < 2_000; step += 1) {
    const text = randomKey();
    if (prng.oneIn(2)) {
      map.set(text, step);
      model.set(text, step);
    } else {
      map.delete(text);
      model.delete(text);
    }
    const lookupKey = randomKey();
    assert.equal(map.get(lookupKey), model.get(lookupKey));
  }
});

test('lookups stay fast with many long keys of the same length', () => {
  const map = new TextMap<number>();
  const texts = Array.from({ length: 4_000 }, (_, i) =>
    `${'x'.repeat(HASHED_LENGTH_MAX)}${i}`.padEnd(HASHED_LENGTH_MAX + 10),
  );
  const startedMs = cpuTimeMs();
  for (const [i, text] of texts.entries()) map.set(text, i);
  for (const [i, text] of texts.entries()) assert.equal(map.get(text), i);
  assert.ok(cpuTimeMs() - startedMs < 4_000);
});
