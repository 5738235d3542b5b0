/** Memory limits for watches: which watches are rejected, and that all memory is released. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WatcherType } from '../../../../node/core/request/requests.ts';
import { PATH_LENGTH_MAX } from '../../../../node/core/tree/path.ts';
import {
  WATCH_BYTES,
  WATCHED_PATH_BYTES,
} from '../../../../node/core/tree/watches/watch-budget.ts';
import { WatchTable } from '../../../../node/core/tree/watches/watches.ts';
import { create, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

/** The cost of the only watch on a two-character path. */
const ONE = WATCH_BYTES + WATCHED_PATH_BYTES + 2;
const watcher = () => ({ deliver: () => undefined });

function tableFor(own: number, all: number): WatchTable {
  const limits = { connectionWatchBytesMax: own * ONE, watchBytesMax: all * ONE };
  return new WatchTable(() => undefined, limits);
}

test('watches are limited per connection and in total', () => {
  const watches = tableFor(3, 5);
  const [first, second] = [watcher(), watcher()];
  for (const path of ['/a', '/b', '/c']) assert.equal(watches.addData(path, first), true);
  assert.equal(watches.addData('/d', first), false);
  assert.equal(watches.addChild('/a', first), false);
  assert.equal(watches.hasWatch('/d', WatcherType.any, first), false);
  assert.equal(watches.addData('/a', first), true, 'the watch already exists');
  assert.equal(
    watches.addPersistent('/a', first, true),
    true,
    'another mode of the same watch is free',
  );
  assert.equal(watches.addChild('/d', second), true);
  assert.equal(watches.addData('/d', second), true);
  assert.equal(watches.addData('/e', second), false, 'the total limit is reached');
  assert.deepEqual([watches.count, watches.bytes], [5, 5 * ONE]);
});

test('a path with several watchers counts once toward the total', () => {
  const watches = tableFor(10, 20);
  const clients = [watcher(), watcher(), watcher()] as const;
  for (const client of clients) watches.addData('/a', client);
  assert.equal(watches.bytes, ONE + 2 * WATCH_BYTES);
  for (const [i, client] of clients.entries()) {
    watches.removeWatcher(client);
    assert.equal(watches.bytes, i === 2 ? 0 : ONE + (1 - i) * WATCH_BYTES);
  }
});

test('the watches of a closed connection are purged to make space for new ones', () => {
  const watches = tableFor(4, 4);
  const [before, after] = [watcher(), watcher()];
  const paths = ['/a', '/b', '/c', '/d'];
  for (const path of paths) watches.addData(path, before);
  assert.equal(watches.removeWatcher(before, 1), false);
  assert.equal(watches.count, 3);
  for (const path of paths) assert.equal(watches.addData(path, after), true);
  assert.equal(watches.countOf(before), 0);
  assert.equal(watches.bytes, 4 * ONE);
});

test('long paths count by their length', () => {
  const watches = tableFor(100, 200);
  assert.equal(watches.addData(`/${'x'.repeat(100 * ONE)}`, watcher()), false);
  assert.deepEqual([watches.count, watches.bytes], [0, 0]);
});

test('a path that is too long to create cannot be watched', () => {
  const watches = tableFor(10_000, 20_000);
  const longest = `/${'x'.repeat(PATH_LENGTH_MAX - 1)}`;
  assert.equal(watches.addData(longest, watcher()), true);
  assert.equal(watches.addData(`${longest}x`, watcher()), false);
});

test('a persistent watch is in both tables or in none', () => {
  const watches = tableFor(3, 6);
  const client = watcher();
  assert.equal(watches.addData('/a', client), true);
  assert.equal(watches.addPersistent('/a', client, false), true);
  assert.equal(watches.addPersistent('/b', client, false), false);
  assert.deepEqual([watches.count, watches.bytes], [2, 2 * ONE]);
  assert.equal(watches.hasWatch('/b', WatcherType.any, client), false);
  assert.equal(watches.hasWatch('/a', WatcherType.persistent, client), true);
});

test('memory is released when a watch fires, is removed, or loses its connection', () => {
  const driver = new TreeDriver();
  const watches = tableFor(2, 4);
  driver.tree.listener = watches;
  const client = watcher();
  watches.addData('/a', client);
  watches.addData('/b', client);
  driver.write(create('/a'));
  assert.equal(watches.bytes, ONE);
  assert.equal(watches.addChild('/c', client), true);
  assert.equal(watches.removeWatch('/c', WatcherType.children, client), true);
  assert.equal(watches.addPersistent('/d', client, true), true);
  watches.removeWatcher(client);
  assert.deepEqual([watches.count, watches.bytes], [0, 0]);
});

test('setWatches reports when it cannot set all watches', () => {
  const driver = new TreeDriver();
  const none: string[] = [];
  const lists = { dataWatches: none, childWatches: none, recursiveWatches: none };
  const request = { ...lists, relativeZxid: 0, persistentWatches: none };
  const watches = tableFor(2, 4);
  const existWatches = ['/a', '/b'];
  assert.equal(watches.setWatches({ ...request, existWatches }, driver.tree, watcher()), true);
  for (const kind of ['existWatches', 'persistentWatches', 'recursiveWatches']) {
    const paths = { existWatches: none, [kind]: ['/a', '/b', '/c'] };
    assert.equal(watches.setWatches({ ...request, ...paths }, driver.tree, watcher()), false);
  }
});
