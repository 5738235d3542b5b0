import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeapGrowth } from '../../../node/cli/daemon/heap-growth.ts';

const MIB = 1024 * 1024;

function percentAfter(buffersMib: readonly number[], heapMib = 16, freeMib = 500): number {
  let percent = 0;
  const growth = new HeapGrowth((value) => {
    percent = value;
  }, freeMib * MIB);
  for (const mib of buffersMib) {
    growth.update(
      { external_memory: mib * MIB, used_heap_size: heapMib * MIB },
      () => freeMib * MIB,
    );
  }
  return percent;
}

test('the heap may grow further only while large buffers come and go', () => {
  assert.equal(percentAfter([10, 40, 15]), 300);
  assert.equal(percentAfter([10, 40, 80, 78]), 100);
  assert.equal(percentAfter([10, 40, ...Array(21).fill(15)]), 100);
});

test('a large heap, or a board with little free memory, gets no allowance', () => {
  assert.equal(percentAfter([10, 40, 15], 100), 100);
  assert.equal(percentAfter([10, 40, 15], 16, 200), 100);
});

test('a server starts with the allowance if memory is plentiful, and soon loses it', () => {
  assert.equal(percentAfter([]), 400);
  assert.equal(percentAfter([], 16, 200), 100);
  assert.equal(percentAfter([1, 1, 1]), 100);
});
