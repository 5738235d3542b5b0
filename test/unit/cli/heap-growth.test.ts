import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeapGrowth } from '../../../node/cli/daemon/heap-growth.ts';

const MIB = 1024 * 1024;

function percentAfter(buffersMib: readonly number[], heapMib = 16, freeMib = 500): number {
  let percent = 0;
  const growth = new HeapGrowth((value) => {
    percent = value;
  });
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

test('only a large tree is loaded with the allowance, and only if memory is plentiful', () => {
  const percents: number[] = [];
  const growth = new HeapGrowth((percent) => percents.push(percent));
  growth.expectLoad(MIB, 500 * MIB);
  growth.expectLoad(50 * MIB, 200 * MIB);
  growth.expectLoad(50 * MIB, 500 * MIB);
  for (let i = 0; i < 20; i += 1)
    growth.update({ external_memory: 0, used_heap_size: MIB }, () => 0);
  assert.deepEqual(percents, [100, 400, 100]);
});
