import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { errorCode } from '../../../../node/core/system-error.ts';
import { diskContract } from '../../../contract/disk-contract.ts';
import { SimCrash, SimDisk } from '../../../helpers/storage/sim-disk.ts';

diskContract('simulated disk', () => {
  const disk = new SimDisk();
  disk.makeDirectorySync('/d');
  return { disk, root: '/d', run: () => disk.run() };
});

/** Creates a disk with a durable file of four sectors of 1s, overwritten with unflushed 2s. */
function createDiskWithUnflushedWrite(): SimDisk {
  const disk = new SimDisk();
  disk.makeDirectorySync('/d');
  const file = disk.openSync('/d/a', 'create');
  file.writeSync([Buffer.alloc(2048, 1)], 0);
  file.syncSync();
  disk.syncDirectorySync('/d');
  file.writeSync([Buffer.alloc(2048, 2)], 0);
  return disk;
}

test('power loss tears an unsynced write at sector boundaries, but a kill loses nothing', () => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 60; seed += 1) {
    const disk = createDiskWithUnflushedWrite();
    disk.powerCut(new Prng(seed));
    const content = disk.readFileSync('/d/a');
    const sectors = [0, 1, 2, 3].map((i) => content.subarray(i * 512, i * 512 + 512));
    for (const sector of sectors) assert.equal(new Set(sector).size, 1);
    outcomes.add(sectors.map((sector) => sector[0]).join(''));
  }
  assert.ok(
    outcomes.has('1111') && outcomes.has('2222'),
    'some seeds keep no sector and some keep all',
  );
  assert.ok(
    outcomes.has('1212') || outcomes.has('2121') || outcomes.has('1221'),
    'sectors survive independently of their order',
  );
  const killedDisk = createDiskWithUnflushedWrite();
  killedDisk.kill();
  assert.equal(killedDisk.readFileSync('/d/a')[2047], 2);
});

test('a name is durable only after a sync of its directory', () => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 40; seed += 1) {
    const disk = new SimDisk();
    disk.makeDirectorySync('/d');
    const file = disk.openSync('/d/a.tmp', 'create');
    file.syncSync();
    disk.renameSync('/d/a.tmp', '/d/a');
    disk.powerCut(new Prng(seed));
    outcomes.add(disk.listSync('/d').join());
  }
  assert.deepEqual([...outcomes].sort(), ['', 'a', 'a.tmp']);
});

test('flushed data survives any power loss', () => {
  for (let seed = 0; seed < 40; seed += 1) {
    const disk = createDiskWithUnflushedWrite();
    disk.openSync('/d/a', 'update').syncSync();
    disk.powerCut(new Prng(seed));
    assert.equal(disk.readFileSync('/d/a')[0], 2);
  }
});

test('a failed flush leaves pages that are readable but not durable', () => {
  const disk = createDiskWithUnflushedWrite();
  disk.failNext({ type: 'error', code: 'EIO' });
  const file = disk.openSync('/d/a', 'update');
  assert.throws(
    () => file.syncSync(),
    (error) => errorCode(error) === 'EIO',
  );
  file.syncSync();
  assert.equal(disk.readFileSync('/d/a')[0], 2);
  disk.powerCut(new Prng(1));
  assert.equal(disk.readFileSync('/d/a')[0], 1);
});

test('a full disk fails writes, and a crash fails all later operations', () => {
  const disk = new SimDisk({ capacityBytes: 100 });
  disk.makeDirectorySync('/d');
  const file = disk.openSync('/d/a', 'create');
  file.writeSync([Buffer.alloc(90)], 0);
  assert.throws(
    () => file.writeSync([Buffer.alloc(11)], 90),
    (error) => errorCode(error) === 'ENOSPC',
  );
  let isCompleted = false;
  file.write([Buffer.alloc(1)], 0, () => {
    isCompleted = true;
  });
  disk.failNext({ type: 'crash' });
  disk.run();
  assert.equal(isCompleted, false);
  assert.equal(disk.hasCrashed, true);
  assert.throws(() => disk.removeSync('/d/a'), SimCrash);
  disk.kill();
  assert.throws(() => file.syncSync(), SimCrash, 'a kill invalidates open files');
  assert.equal(disk.readFileSync('/d/a').length, 100, 'the write filled the remaining space');
});

test('a failed flush may discard its pages', () => {
  const disk = createDiskWithUnflushedWrite();
  disk.flushFault = 'pages dropped';
  const file = disk.openSync('/d/a', 'update');
  assert.throws(
    () => file.syncSync(),
    (error) => errorCode(error) === 'EIO',
  );
  assert.equal(disk.readFileSync('/d/a')[0], 1);
  file.writeSync([Buffer.alloc(512, 3)], 0);
  file.syncSync();
  disk.powerCut(new Prng(1));
  assert.equal(disk.readFileSync('/d/a')[0], 3, 'only one flush fails');
});

test('a sector written twice without a flush may keep the first version', () => {
  const outcomes = new Set<number | undefined>();
  for (let seed = 0; seed < 60; seed += 1) {
    const disk = createDiskWithUnflushedWrite();
    disk.openSync('/d/a', 'update').writeSync([Buffer.alloc(512, 3)], 0);
    disk.powerCut(new Prng(seed));
    outcomes.add(disk.readFileSync('/d/a')[0]);
  }
  assert.deepEqual([...outcomes].sort(), [1, 2, 3]);
});

test("a full disk accepts writes only up to the end of the file's last sector", () => {
  const disk = new SimDisk();
  disk.makeDirectorySync('/d');
  const file = disk.openSync('/d/a', 'create');
  file.writeSync([Buffer.alloc(500, 1)], 0);
  disk.isFull = true;
  assert.throws(
    () => file.writeSync([Buffer.alloc(100, 2)], 500),
    (error) => errorCode(error) === 'ENOSPC',
  );
  assert.equal(disk.readFileSync('/d/a').length, 512);
  file.writeSync([Buffer.alloc(512, 3)], 0);
  disk.isFull = false;
  file.writeSync([Buffer.alloc(100, 4)], 512);
  assert.equal(disk.readFileSync('/d/a').length, 612);
});

test('corruption is visible once the cache is dropped, and can be undone', () => {
  const disk = createDiskWithUnflushedWrite();
  const file = disk.openSync('/d/a', 'update');
  file.syncSync();
  disk.corrupt('/d/a', 600, Uint8Array.of(9), true);
  assert.equal(disk.readFileSync('/d/a')[600], 2);
  assert.equal(
    disk.durableView().readFileSync('/d/a')[600],
    2,
    'the durable view excludes the corruption',
  );
  disk.powerCut(new Prng(1));
  assert.equal(disk.readFileSync('/d/a')[600], 9);
  disk.corrupt('/d/a', 600, Uint8Array.of(8, 8), false);
  assert.equal(disk.readFileSync('/d/a')[600], 8);
  disk.undoCorruption();
  assert.deepEqual([...disk.readFileSync('/d/a').subarray(599, 603)], [2, 2, 2, 2]);
});

test('data written over corruption is kept, even if it equals the corrupted bytes', () => {
  const disk = createDiskWithUnflushedWrite();
  const file = disk.openSync('/d/a', 'update');
  file.syncSync();
  disk.corrupt('/d/a', 600, Uint8Array.of(5), true);
  file.writeSync([Buffer.alloc(512, 5)], 512);
  file.syncSync();
  assert.equal(disk.durableView().readFileSync('/d/a')[600], 5);
  disk.undoCorruption();
  disk.powerCut(new Prng(1));
  assert.equal(disk.readFileSync('/d/a')[600], 5);
});

test('corruption that is partly overwritten can still be undone', () => {
  const disk = createDiskWithUnflushedWrite();
  const file = disk.openSync('/d/a', 'update');
  file.syncSync();
  disk.corrupt('/d/a', 600, Uint8Array.of(9, 9), false);
  file.writeSync([Uint8Array.of(5)], 601);
  file.syncSync();
  disk.undoCorruption();
  assert.deepEqual([...disk.readDirectSync('/d/a', 600, 2)], [2, 5]);
});

test('the durable view excludes unflushed data and does not affect the disk', () => {
  const disk = createDiskWithUnflushedWrite();
  const view = disk.durableView();
  assert.equal(view.readFileSync('/d/a')[0], 1);
  view.openSync('/d/a', 'update').writeSync([Buffer.alloc(512, 7)], 0);
  assert.equal(view.readFileSync('/d/a')[0], 7);
  assert.equal(disk.readFileSync('/d/a')[0], 2);
  disk.powerCut(new Prng(1));
  assert.notEqual(disk.readFileSync('/d/a')[0], 7);
});
