/** Giving up the older snapshot and its segments when the disk is nearly full. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { SnapshotDamagedError } from '../../../../node/storage/log/errors.ts';
import { ScrubbedStore } from '../../../helpers/storage/scrubbed-store.ts';
import { SimCrash, type SimDisk } from '../../../helpers/storage/sim-disk.ts';

const SETTINGS = { segmentBytes: 32 * 1024 };

function withTwoSnapshots(): ScrubbedStore {
  const server = new ScrubbedStore(SETTINGS);
  for (let i = 0; i < 2; i += 1) {
    server.write(20);
    server.snapshot();
  }
  server.write(10);
  return server;
}

function nearlyFull(disk: SimDisk): SimDisk {
  return Object.assign(disk, { freeBytesSync: () => 4 * SETTINGS.segmentBytes });
}

test('a start frees the fallback, and power loss at any step loses nothing', () => {
  const server = withTwoSnapshots();
  assert.equal(new ScrubbedStore(SETTINGS, server.disk.clone()).files('.snap').length, 2);
  const started = new ScrubbedStore(SETTINGS, nearlyFull(server.disk.clone()));
  assert.equal(started.files('.snap').length, 1);
  assert.ok(started.files('.seg').length < server.files('.seg').length);
  for (let step = 1; step <= started.disk.operations; step += 1) {
    const disk = nearlyFull(server.disk.clone());
    disk.failAt(step, { type: 'crash' });
    assert.throws(() => new ScrubbedStore(SETTINGS, disk), SimCrash);
    disk.powerCut(new Prng(step));
    const { store, tree, events } = new ScrubbedStore(SETTINGS, disk);
    const expected = [server.acknowledged, started.tree.nodeCount, []];
    assert.deepEqual([store.journal.last, tree.nodeCount, events], expected, `step ${step}`);
  }
});

test('a start keeps the fallback if only the page cache has the newest snapshot intact', () => {
  const server = withTwoSnapshots();
  server.flip(server.file('.snap', -1), 100);
  server.disk.kill();
  assert.equal(new ScrubbedStore(SETTINGS, nearlyFull(server.disk)).files('.snap').length, 2);
});

test('a snapshot replaces both older ones, but only if the device has stored it', () => {
  for (const isStored of [true, false]) {
    const server = withTwoSnapshots();
    nearlyFull(server.disk).misreadsNext = !isStored;
    server.snapshot();
    assert.equal(server.files('.snap').length, isStored ? 1 : 2);
    assert.equal(server.failures[0] instanceof SnapshotDamagedError, !isStored);
  }
});
