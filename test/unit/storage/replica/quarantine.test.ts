/** The quarantine state of a diverged server, including crashes at every step. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import type { Disk } from '../../../../node/storage/log/disk.ts';
import { Quarantine } from '../../../../node/storage/replica/quarantine.ts';
import { SimCrash, SimDisk } from '../../../helpers/storage/sim-disk.ts';

const DIRS = { dataDir: '/data', dataLogDir: '/log' };

function write(disk: Disk, directory: string, name: string, text: string): void {
  disk.makeDirectorySync(directory);
  const file = disk.openSync(`${directory}/${name}`, 'create');
  file.writeSync([Buffer.from(text)], 0);
  file.syncSync();
  file.closeSync();
  disk.syncDirectorySync(directory);
}

function read(disk: Disk, file: string): string {
  return Buffer.from(disk.readFileSync(file)).toString();
}

function createDisk(): SimDisk {
  const disk = new SimDisk();
  write(disk, '/log/journal', '1', 'a journal');
  write(disk, '/data/snapshots', '2', 'a snapshot');
  return disk;
}

function assertCopied(disk: Disk): void {
  assert.equal(read(disk, '/data/diverged/journal/1'), 'a journal');
  assert.equal(read(disk, '/data/diverged/snapshots/2'), 'a snapshot');
}

it('open returns false if the data is not marked as diverged', () => {
  assert.equal(new Quarantine({ disk: createDisk(), ...DIRS }).open(), false);
});

it('a mark persists until the server is resynchronized, and the copy is kept', () => {
  const disk = createDisk();
  new Quarantine({ disk, ...DIRS }).mark('it differs');
  const reopened = new Quarantine({ disk, ...DIRS });
  assert.equal(reopened.open(), true);
  assertCopied(disk);
  assert.equal(read(disk, '/log/journal/1'), 'a journal');
  // Changes to the journal from a failed resynchronization are not copied.
  disk.removeSync('/log/journal/1');
  assert.equal(new Quarantine({ disk, ...DIRS }).open(), true);
  assertCopied(disk);
  reopened.markResynchronized();
  assert.equal(new Quarantine({ disk, ...DIRS }).open(), false);
  assert.equal(read(disk, '/data/diverged/resynchronised'), 'it differs\n');
});

it('a second divergence replaces the first', () => {
  const disk = createDisk();
  const first = new Quarantine({ disk, ...DIRS });
  first.mark('once');
  first.open();
  first.markResynchronized();
  write(disk, '/log/journal', '3', 'more');
  disk.removeSync('/data/snapshots/2');
  const second = new Quarantine({ disk, ...DIRS });
  second.mark('twice');
  assert.equal(second.open(), true);
  assert.deepEqual(disk.listSync('/data/diverged'), ['copied']);
  assert.equal(read(disk, '/data/diverged/copied'), 'twice\n');
  assert.deepEqual(disk.listSync('/data/diverged/journal'), ['1', '3']);
  assert.deepEqual(disk.listSync('/data/diverged/snapshots'), []);
});

it('power loss at any step of the copy loses neither the mark nor the copy', () => {
  for (let step = 1; ; step += 1) {
    const disk = createDisk();
    new Quarantine({ disk, ...DIRS }).mark('it differs');
    disk.failAt(disk.operations + step, { type: 'crash' });
    try {
      new Quarantine({ disk, ...DIRS }).open();
      assert.ok(step > 5, `${step} steps`);
      return;
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
    }
    disk.powerCut(new Prng(step));
    assert.equal(new Quarantine({ disk, ...DIRS }).open(), true, `step ${step}`);
    assertCopied(disk);
  }
});
