/** The ages file either reads back exactly or is rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../node/common/formats/cbor.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  AGES_NAME,
  loadAges,
  type SavedAges,
  saveAges,
} from '../../../../node/storage/log/snapshots/ages-file.ts';
import { frameHeader } from '../../../../node/storage/log/snapshots/snapshot-format.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const DIRECTORY = '/data/snapshots';
const FILE = `${DIRECTORY}/${AGES_NAME}`;

const OLD_AGES: SavedAges = { nowMs: 5, points: [{ zxid: 1, atMs: 0 }] };
const NEW_AGES: SavedAges = {
  nowMs: 2 ** 41,
  points: [
    { zxid: 0x100000001, atMs: 7 },
    { zxid: 0x100000002, atMs: 7 },
    { zxid: 0x1fffff_00000001, atMs: 2 ** 41 },
  ],
};

function newDisk(): SimDisk {
  const disk = new SimDisk();
  disk.makeDirectorySync(DIRECTORY);
  return disk;
}

/** Returns null if the save never completed. */
function save(disk: SimDisk, ages: SavedAges): { error: Error | null } | null {
  let result: { error: Error | null } | null = null;
  saveAges(
    disk,
    DIRECTORY,
    ages,
    () => false,
    (error) => {
      result = { error };
    },
  );
  disk.run();
  return result;
}

test('loading returns the ages that were saved last', () => {
  const disk = newDisk();
  assert.equal(loadAges(disk, DIRECTORY), null);
  for (const ages of [OLD_AGES, NEW_AGES, { nowMs: 0, points: [] }]) {
    assert.deepEqual(save(disk, ages), { error: null });
    assert.deepEqual(loadAges(disk, DIRECTORY), ages);
  }
});

test('any damage is detected', () => {
  const disk = newDisk();
  save(disk, NEW_AGES);
  const original = Buffer.from(disk.peek(FILE));
  const assertRejected = (bytes: Uint8Array): void => {
    disk.poke(FILE, bytes);
    assert.throws(() => loadAges(disk, DIRECTORY), { name: 'Error', message: /frame/ });
  };
  for (let offset = 0; offset < original.length; offset += 1) {
    assertRejected(original.subarray(0, offset));
    const flipped = Buffer.from(original);
    flipped[offset] = (flipped[offset] ?? 0) ^ 4;
    assertRejected(flipped);
  }
  assertRejected(Buffer.concat([original, Buffer.of(0)]));
});

test('a later version, and invalid contents with a valid checksum, are rejected', () => {
  const disk = newDisk();
  save(disk, OLD_AGES);
  const valid = { kind: 'ages', version: 1, nowMs: 9, steps: [1, 4, 1, 5] };
  const invalidContents = [
    { ...valid, version: 2 },
    { ...valid, kind: 'header' },
    { ...valid, steps: [1, 4, 1, 6] },
    { ...valid, steps: [1, 4, 0, 1] },
    { ...valid, steps: [1, 4, 1] },
    { ...valid, steps: [1, 4, 1, -1] },
    { ...valid, nowMs: -1 },
    [],
  ];
  const writeContents = (map: unknown): void => {
    const payload = encodeCbor(map);
    disk.poke(FILE, Buffer.concat([frameHeader(payload, 0), payload]));
  };
  writeContents(valid);
  assert.deepEqual(loadAges(disk, DIRECTORY)?.points.at(-1), { zxid: 2, atMs: 9 });
  for (const map of invalidContents) {
    writeContents(map);
    assert.throws(() => loadAges(disk, DIRECTORY), JSON.stringify(map));
  }
});

test('power loss at any step leaves either the old or the new file intact', () => {
  const outcomes = new Set<number | undefined>();
  for (let step = 1; step <= 8; step += 1) {
    for (let seed = 1; seed <= 10; seed += 1) {
      const disk = newDisk();
      save(disk, OLD_AGES);
      disk.failAt(disk.operations + step, { type: 'crash' });
      const result = save(disk, NEW_AGES);
      disk.powerCut(new Prng(seed));
      const ages = loadAges(disk, DIRECTORY);
      if (result !== null) assert.deepEqual(ages, NEW_AGES);
      assert.ok(ages?.nowMs === OLD_AGES.nowMs || ages?.nowMs === NEW_AGES.nowMs);
      outcomes.add(ages?.nowMs);
    }
  }
  assert.equal(outcomes.size, 2);
});

test('a failed step is reported, and the next attempt works', () => {
  let failures = 0;
  for (let step = 1; step <= 4; step += 1) {
    const disk = newDisk();
    save(disk, OLD_AGES);
    disk.failAt(disk.operations + step, { type: 'error', code: 'ENOSPC' });
    const result = save(disk, NEW_AGES);
    assert.match(result?.error?.message ?? '', /ENOSPC/, `step ${step}`);
    failures += 1;
    assert.deepEqual(save(disk, NEW_AGES), { error: null });
    assert.deepEqual(loadAges(disk, DIRECTORY), NEW_AGES);
    assert.deepEqual(disk.listSync(DIRECTORY), [AGES_NAME]);
  }
  assert.equal(failures, 4);
});

test('a halted server stops writing', () => {
  const disk = newDisk();
  let hasHalted = false;
  saveAges(
    disk,
    DIRECTORY,
    NEW_AGES,
    () => hasHalted,
    () => assert.fail('unexpected callback'),
  );
  disk.runNext();
  hasHalted = true;
  disk.run();
  assert.equal(loadAges(disk, DIRECTORY), null);
});
