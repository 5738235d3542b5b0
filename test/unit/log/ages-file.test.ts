/** The ages file either reads back exactly or is rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../node/core/prng.ts';
import { encodeCbor } from '../../../node/formats/cbor.ts';
import {
  AGES_NAME,
  loadAges,
  type SavedAges,
  saveAges,
} from '../../../node/log/snapshots/ages-file.ts';
import { frameHeader } from '../../../node/log/snapshots/snapshot-format.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';

const DIRECTORY = '/data/snapshots';
const FILE = `${DIRECTORY}/${AGES_NAME}`;

const EARLIER: SavedAges = { nowMs: 5, points: [{ zxid: 1, atMs: 0 }] };
const LATER: SavedAges = {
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
  let answer: { error: Error | null } | null = null;
  saveAges(
    disk,
    DIRECTORY,
    ages,
    () => false,
    (error) => {
      answer = { error };
    },
  );
  disk.run();
  return answer;
}

test('loading returns the ages that were saved last', () => {
  const disk = newDisk();
  assert.equal(loadAges(disk, DIRECTORY), null);
  for (const ages of [EARLIER, LATER, { nowMs: 0, points: [] }]) {
    assert.deepEqual(save(disk, ages), { error: null });
    assert.deepEqual(loadAges(disk, DIRECTORY), ages);
  }
});

test('any damage is detected', () => {
  const disk = newDisk();
  save(disk, LATER);
  const whole = Buffer.from(disk.peek(FILE));
  const refuses = (bytes: Uint8Array): void => {
    disk.poke(FILE, bytes);
    assert.throws(() => loadAges(disk, DIRECTORY), { name: 'Error', message: /frame/ });
  };
  for (let at = 0; at < whole.length; at += 1) {
    refuses(whole.subarray(0, at));
    const flipped = Buffer.from(whole);
    flipped[at] = (flipped[at] ?? 0) ^ 4;
    refuses(flipped);
  }
  refuses(Buffer.concat([whole, Buffer.of(0)]));
});

test('a later version, and invalid contents with a valid checksum, are rejected', () => {
  const disk = newDisk();
  save(disk, EARLIER);
  const good = { kind: 'ages', version: 1, nowMs: 9, steps: [1, 4, 1, 5] };
  const bad = [
    { ...good, version: 2 },
    { ...good, kind: 'header' },
    { ...good, steps: [1, 4, 1, 6] },
    { ...good, steps: [1, 4, 0, 1] },
    { ...good, steps: [1, 4, 1] },
    { ...good, steps: [1, 4, 1, -1] },
    { ...good, nowMs: -1 },
    [],
  ];
  const put = (map: unknown): void => {
    const payload = encodeCbor(map);
    disk.poke(FILE, Buffer.concat([frameHeader(payload, 0), payload]));
  };
  put(good);
  assert.deepEqual(loadAges(disk, DIRECTORY)?.points.at(-1), { zxid: 2, atMs: 9 });
  for (const map of bad) {
    put(map);
    assert.throws(() => loadAges(disk, DIRECTORY), JSON.stringify(map));
  }
});

test('power loss at any step leaves either the old or the new file intact', () => {
  const found = new Set<number | undefined>();
  for (let step = 1; step <= 8; step += 1) {
    for (let seed = 1; seed <= 10; seed += 1) {
      const disk = newDisk();
      save(disk, EARLIER);
      disk.failAt(disk.operations + step, { type: 'crash' });
      const answer = save(disk, LATER);
      disk.powerCut(new Prng(seed));
      const ages = loadAges(disk, DIRECTORY);
      if (answer !== null) assert.deepEqual(ages, LATER);
      assert.ok(ages?.nowMs === EARLIER.nowMs || ages?.nowMs === LATER.nowMs);
      found.add(ages?.nowMs);
    }
  }
  assert.equal(found.size, 2);
});

test('a failed step is reported, and the next attempt works', () => {
  let failures = 0;
  for (let step = 1; step <= 4; step += 1) {
    const disk = newDisk();
    save(disk, EARLIER);
    disk.failAt(disk.operations + step, { type: 'error', code: 'ENOSPC' });
    const answer = save(disk, LATER);
    assert.match(answer?.error?.message ?? '', /ENOSPC/, `step ${step}`);
    failures += 1;
    assert.deepEqual(save(disk, LATER), { error: null });
    assert.deepEqual(loadAges(disk, DIRECTORY), LATER);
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
    LATER,
    () => hasHalted,
    () => assert.fail('unexpected callback'),
  );
  disk.runNext();
  hasHalted = true;
  disk.run();
  assert.equal(loadAges(disk, DIRECTORY), null);
});
