import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { ByteStore } from '../../../../node/core/tree/table/byte-store.ts';

/** Owners whose entries are filled with a known byte. */
class StoreFixture {
  readonly entries = new Map<number, { at: number; length: number; fill: number }>();
  moves = 0;
  readonly store = new ByteStore((owner, at) => {
    const entry = this.entries.get(owner);
    assert.ok(entry !== undefined, 'only live entries move');
    entry.at = at;
    this.moves += 1;
  });

  put(owner: number, length: number, fill: number): void {
    const previous = this.entries.get(owner);
    const at = this.store.allocate(owner, length);
    const offset = this.store.offsetOf(at);
    this.store.arrayOf(at).fill(fill, offset, offset + length);
    this.entries.set(owner, { at, length, fill });
    if (previous !== undefined) this.store.free(previous.at);
  }

  remove(owner: number): void {
    const entry = this.entries.get(owner);
    this.entries.delete(owner);
    if (entry !== undefined) this.store.free(entry.at);
  }

  verify(): void {
    for (const [owner, { at, length, fill }] of this.entries) {
      const offset = this.store.offsetOf(at);
      const bytes = this.store.arrayOf(at).subarray(offset, offset + length);
      assert.equal(bytes.length, length);
      assert.ok(
        bytes.every((byte) => byte === fill),
        `owner ${owner}`,
      );
    }
  }

  /** Total size of the arrays that hold the entries. */
  get arrays(): number {
    const arrays = new Set(Array.from(this.entries.values(), ({ at }) => this.store.arrayOf(at)));
    let bytes = 0;
    for (const array of arrays) bytes += array.length;
    return bytes;
  }
}

for (let seed = 1; seed <= 5; seed += 1) {
  test(`entries keep their bytes through allocation, freeing and compaction, seed ${seed}`, () => {
    const prng = new Prng(seed);
    const fixture = new StoreFixture();
    for (let step = 0; step < 60_000; step += 1) {
      const owner = prng.below(6000);
      if (prng.oneIn(3)) fixture.remove(owner);
      else fixture.put(owner, prng.below(prng.oneIn(200) ? 20_000 : 300), step & 0xff);
      if (step % 20_000 === 0) fixture.verify();
    }
    fixture.verify();
    assert.ok(fixture.moves > 1000, `${fixture.moves} moves`);
  });
}

test('memory is proportional to the bytes in use', () => {
  const fixture = new StoreFixture();
  for (let round = 0; round < 20; round += 1) {
    for (let owner = 0; owner < 20_000; owner += 1) fixture.put((owner * 7) % 20_000, 92, round);
  }
  const liveBytes = 20_000 * 104;
  assert.ok(fixture.arrays < liveBytes * 1.35 + 300_000, `${fixture.arrays} for ${liveBytes}`);
  for (let owner = 0; owner < 20_000; owner += 1) if (owner % 10 !== 0) fixture.remove(owner);
  fixture.verify();
  assert.ok(
    fixture.arrays < (liveBytes / 10) * 1.35 + 400_000,
    `${fixture.arrays} for ${liveBytes / 10}`,
  );
});

test('an entry in a dedicated chunk is always returned as the same array', () => {
  const fixture = new StoreFixture();
  fixture.put(1, 10_000, 7);
  fixture.put(2, 100, 8);
  const at = fixture.entries.get(1)?.at ?? 0;
  const end = fixture.store.stableTail(at, 9000);
  assert.equal(end?.length, 9000);
  assert.equal(fixture.store.stableTail(at, 9000), end);
  fixture.remove(1);
  fixture.put(3, 10_000, 9);
  assert.ok(end?.every((byte) => byte === 7));
  assert.equal(fixture.store.stableTail(fixture.entries.get(2)?.at ?? 0, 50), null);
});
