import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeapGrowth } from '../../../../node/tools/cli/daemon/heap-growth.ts';

const MIB = 1024 * 1024;

function percentAfter(writtenMib: readonly number[], heapMib = 16, freeMib = 500): number {
  let percent = 0;
  const growth = new HeapGrowth((value) => {
    percent = value;
  });
  for (const mib of writtenMib) {
    growth.update(
      mib * MIB,
      () => heapMib * MIB,
      () => freeMib * MIB,
    );
  }
  return percent;
}

test('the heap may grow further only while many large values are written', () => {
  assert.equal(percentAfter([0, 40, 40]), 300);
  assert.equal(percentAfter([1, 2, 3, 4]), 20);
  assert.equal(percentAfter(Array(21).fill(40)), 20);
});

test('a large heap, or a board with little free memory, gets no allowance', () => {
  assert.equal(percentAfter([0, 40, 40], 100), 100);
  assert.equal(percentAfter([0, 40, 40], 16, 200), 100);
});

test('only a large tree is loaded with the allowance, and only if memory is plentiful', () => {
  const percents: number[] = [];
  const growth = new HeapGrowth((percent) => percents.push(percent));
  growth.expectLoad(MIB, 500 * MIB);
  growth.expectLoad(50 * MIB, 200 * MIB);
  growth.expectLoad(50 * MIB, 500 * MIB);
  for (let i = 0; i < 20; i += 1)
    growth.update(
      0,
      () => MIB,
      () => 0,
    );
  assert.deepEqual(percents, [20, 100, 400, 20]);
});
