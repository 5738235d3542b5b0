import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WatcherType } from '../../../../node/core/request/requests.ts';
import type { AclList } from '../../../../node/core/tree/acl/acl.ts';
import { WatchTable } from '../../../../node/core/tree/watches/watches.ts';
import {
  CLOSE,
  create,
  multi,
  remove,
  setAcl,
  setData,
  TreeDriver,
} from '../../../helpers/tree/tree-driver.ts';
import { EVENT_NAMES, setUp, WatchRecorder } from '../../../helpers/tree/watch-recorder.ts';

test('a data watch on a missing path fires when it is created', () => {
  const { driver, watches, client } = setUp();
  watches.addData('/a', client);
  driver.write(create('/a'));
  assert.deepEqual(client.events, ['created /a 1']);
});

test('a watch fires once', () => {
  const { driver, watches, client, next } = setUp('/a');
  watches.addData('/a', client);
  driver.write(setData('/a', '1'));
  driver.write(setData('/a', '2'));
  assert.deepEqual(client.events, [`dataChanged /a ${next}`]);
  assert.equal(watches.count, 0);
});

test('a child watch fires only when a child is created or deleted', () => {
  const { driver, watches, client, next } = setUp('/a');
  watches.addChild('/a', client);
  driver.write(setData('/a', '1'));
  driver.write(create('/a/b'));
  watches.addChild('/a', client);
  driver.write(setData('/a/b', '1'));
  driver.write(remove('/a/b'));
  assert.deepEqual(client.events, [
    `childrenChanged /a ${next + 1}`,
    `childrenChanged /a ${next + 3}`,
  ]);
});

test('the children of the root can be watched', () => {
  const { driver, watches, client } = setUp();
  watches.addChild('/', client);
  driver.write(create('/a'));
  assert.deepEqual(client.events, ['childrenChanged / 1']);
});

test('a delete sends one event to a connection with both watches, and consumes both', () => {
  const { driver, watches, client, next } = setUp('/a');
  const childOnly = new WatchRecorder();
  watches.addData('/a', client);
  watches.addChild('/a', client);
  watches.addChild('/a', childOnly);
  driver.write(remove('/a'));
  assert.deepEqual(client.events, [`deleted /a ${next}`]);
  assert.deepEqual(childOnly.events, [`deleted /a ${next}`]);
  assert.equal(watches.count, 0);
});

test("a delete notifies the znode's watchers before the parent's", () => {
  const { driver, watches, client, next } = setUp('/a', '/a/b');
  watches.addChild('/a', client);
  watches.addData('/a/b', client);
  driver.write(remove('/a/b'));
  assert.deepEqual(client.events, [`deleted /a/b ${next}`, `childrenChanged /a ${next}`]);
});

test('setAcl fires nothing', () => {
  const { driver, watches, client } = setUp('/a');
  watches.addData('/a', client);
  driver.write(setAcl('/a', [{ perms: 31, id: { scheme: 'ip', id: '::1' } }]));
  assert.deepEqual(client.events, []);
});

test('an event carries the ACL of its znode', () => {
  const { driver, watches, client } = setUp();
  const [parentAcl, other] = [ipAcl('127.0.0.1'), ipAcl('127.0.0.0/8')];
  driver.write(create('/p', 0, parentAcl));
  watches.addPersistent('/p', client, false);
  watches.addPersistent('/p/c', client, false);
  driver.write(create('/p/c', 0, other));
  driver.write(setData('/p/c', 'x'));
  driver.write(remove('/p/c'));
  assert.deepEqual(
    client.events.map((line) => line.replace(/ \d+$/, '')),
    [
      ...['created /p/c', 'childrenChanged /p', 'dataChanged /p/c'],
      ...['deleted /p/c', 'childrenChanged /p'],
    ],
  );
  assert.deepEqual(client.acls, [other, parentAcl, other, other, parentAcl]);
});

test('events synthesized by setWatches carry the ACL, unless the znode is missing', () => {
  const { driver, watches, client } = setUp('/a');
  const emptyLists = {
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    recursiveWatches: [],
  };
  const dataWatches = ['/a', '/gone'];
  driver.write(create('/a/child'));
  const lists = { ...emptyLists, dataWatches, existWatches: ['/a'], childWatches: ['/a'] };
  watches.setWatches({ relativeZxid: 0, ...lists }, driver.tree, client);
  const acl = driver.tree.get('/a')?.acl;
  assert.deepEqual(client.acls, [acl, null, acl, acl]);
});

function ipAcl(address: string): AclList {
  return [{ perms: 31, id: { scheme: 'ip', id: address } }];
}

test('a multi fires for each effect', () => {
  const { driver, watches, client, next } = setUp();
  watches.addData('/a', client);
  watches.addChild('/', client);
  driver.write(multi(create('/a'), setData('/a', 'x')));
  assert.deepEqual(client.events, [`created /a ${next}`, `childrenChanged / ${next}`]);
});

test('closing a session fires the watches on its ephemerals', () => {
  const { driver, watches, client } = setUp();
  driver.write(create('/e', 1));
  watches.addData('/e', client);
  driver.write(CLOSE);
  assert.deepEqual(client.events, ['deleted /e 2']);
});

test('a closed connection gets no more events, and others still do', () => {
  const { driver, watches, client, next } = setUp('/a');
  const other = new WatchRecorder();
  for (const watcher of [client, other]) {
    watches.addData('/a', watcher);
    watches.addChild('/', watcher);
  }
  watches.addData('/b', client);
  assert.equal(watches.count, 5);
  watches.removeWatcher(client);
  assert.equal(watches.count, 2);
  driver.write(setData('/a', 'x'));
  assert.deepEqual([client.events, other.events], [[], [`dataChanged /a ${next}`]]);
});

test('the same watch set twice counts once', () => {
  const { watches, client } = setUp();
  watches.addData('/a', client);
  watches.addData('/a', client);
  watches.addData('/b', client);
  assert.deepEqual(watches.summary, { connections: 1, paths: 2, watches: 2 });
});

test('setWatches fires the watches on changed znodes and sets the rest', () => {
  const { driver, watches, client } = setUp('/same', '/changed', '/children', '/quiet');
  const relativeZxid = driver.tree.lastZxid;
  driver.write(setData('/changed', 'x'));
  driver.write(create('/children/new'));
  watches.setWatches(
    {
      relativeZxid,
      dataWatches: ['/gone', '/changed', '/same'],
      existWatches: ['/same', '/future'],
      childWatches: ['/gone', '/children', '/quiet'],
      persistentWatches: [],
      recursiveWatches: [],
    },
    driver.tree,
    client,
  );
  assert.deepEqual(client.events, [
    'deleted /gone -1',
    'dataChanged /changed -1',
    'created /same -1',
    'deleted /gone -1',
    'childrenChanged /children -1',
  ]);
  assert.equal(watches.count, 3);
  client.events.length = 0;
  const next = driver.tree.lastZxid + 1;
  driver.write(setData('/same', 'x'));
  driver.write(create('/future'));
  driver.write(create('/quiet/new'));
  assert.deepEqual(client.events, [
    `dataChanged /same ${next}`,
    `created /future ${next + 1}`,
    `childrenChanged /quiet ${next + 2}`,
  ]);
});

test('a persistent watch fires repeatedly for data and child changes', () => {
  const { driver, watches, client, next } = setUp('/a');
  watches.addPersistent('/a', client, false);
  driver.write(setData('/a', '1'));
  driver.write(setData('/a', '2'));
  driver.write(create('/a/b'));
  driver.write(setData('/a/b', '1'));
  assert.deepEqual(client.events, [
    `dataChanged /a ${next}`,
    `dataChanged /a ${next + 1}`,
    `childrenChanged /a ${next + 2}`,
  ]);
});

test('a recursive watch fires for its whole subtree, but never with childrenChanged', () => {
  const { driver, watches, client, next } = setUp('/a');
  watches.addPersistent('/a', client, true);
  driver.write(create('/a/b'));
  driver.write(create('/a/b/c'));
  driver.write(setData('/a', '1'));
  driver.write(remove('/a/b/c'));
  driver.write(create('/ab'));
  assert.deepEqual(client.events, [
    `created /a/b ${next}`,
    `created /a/b/c ${next + 1}`,
    `dataChanged /a ${next + 2}`,
    `deleted /a/b/c ${next + 3}`,
  ]);
});

test('nested and sibling recursive watches are removed independently', () => {
  const { driver, watches, client, next } = setUp('/a', '/b', '/a/b', '/a/b/c');
  for (const path of ['/', '/a', '/b', '/a/b']) watches.addPersistent(path, client, true);
  driver.write(setData('/a/b/c', '1'));
  for (const path of ['/', '/b', '/a/b']) watches.removeWatch(path, WatcherType.any, client);
  driver.write(setData('/a/b/c', '2'));
  driver.write(setData('/b', '1'));
  watches.removeWatch('/a', WatcherType.any, client);
  driver.write(setData('/a/b/c', '3'));
  assert.deepEqual(client.events, [`dataChanged /a/b/c ${next}`, `dataChanged /a/b/c ${next + 1}`]);
});

test('a connection gets one event even if several of its watch modes match', () => {
  const { driver, watches, client, next } = setUp('/a');
  watches.addData('/a', client);
  watches.addPersistent('/a', client, false);
  watches.addPersistent('/', client, true);
  driver.write(setData('/a', '1'));
  driver.write(setData('/a', '2'));
  assert.deepEqual(client.events, [`dataChanged /a ${next}`, `dataChanged /a ${next + 1}`]);
  watches.removeWatcher(client);
  driver.write(setData('/a', '3'));
  assert.equal(client.events.length, 2);
  assert.equal(watches.count, 0);
});

test('setWatches treats the empty path as the root', () => {
  const { driver, watches, client } = setUp();
  watches.setWatches(
    {
      relativeZxid: driver.tree.lastZxid,
      dataWatches: [''],
      existWatches: [''],
      childWatches: [''],
      persistentWatches: [],
      recursiveWatches: [],
    },
    driver.tree,
    client,
  );
  assert.deepEqual(client.events, ['created  -1']);
  assert.equal(watches.count, 2);
});

test('setWatches2 keeps persistent watches set and replays nothing', () => {
  const { driver, watches, client } = setUp('/p', '/r');
  watches.setWatches(
    {
      relativeZxid: 0,
      dataWatches: [],
      existWatches: [],
      childWatches: [],
      persistentWatches: ['/p'],
      recursiveWatches: ['/r'],
    },
    driver.tree,
    client,
  );
  const before = driver.tree.lastZxid;
  driver.write(setData('/p', 'x'));
  driver.write(setData('/p', 'y'));
  driver.write(create('/r/below'));
  assert.deepEqual(client.events, [
    `dataChanged /p ${before + 1}`,
    `dataChanged /p ${before + 2}`,
    `created /r/below ${before + 3}`,
  ]);
});

test('removeWatch removes only the given kind of watch', () => {
  const { driver, watches, client } = setUp('/a');
  watches.addData('/a', client);
  watches.addChild('/a', client);
  watches.addPersistent('/a', client, false);
  watches.addPersistent('/a', client, true);
  const { children, data, any, persistent, persistentRecursive } = WatcherType;
  assert.equal(watches.hasWatch('/a', data, client), true);
  assert.equal(watches.removeWatch('/a', data, client), true);
  assert.equal(watches.removeWatch('/a', data, client), false);
  assert.equal(watches.hasWatch('/a', children, client), true);
  assert.equal(watches.removeWatch('/a', persistentRecursive, client), true);
  assert.equal(watches.hasWatch('/a', persistentRecursive, client), false);
  assert.equal(watches.hasWatch('/a', persistent, client), true);
  assert.equal(watches.removeWatch('/a', any, client), true);
  assert.equal(watches.removeWatch('/a', any, client), false);
  assert.equal(watches.hasWatch('/b', any, client), false);
  driver.write(setData('/a', 'x'));
  driver.write(create('/a/b'));
  assert.deepEqual(client.events, []);
  assert.equal(watches.count, 0);
});

test('reports list data watches by path and by connection, and omit child watches', () => {
  const { watches, client } = setUp('/a', '/b');
  const other = new WatchRecorder();
  watches.addData('/a', client);
  watches.addData('/b', client);
  watches.addPersistent('/a', other, true);
  watches.addChild('/b', other);
  const byPath = Array.from(watches.byPath(), ([path, watchers]) => [path, [...watchers]]);
  assert.deepEqual(byPath, [
    ['/a', [client, other]],
    ['/b', [client]],
  ]);
  const byWatcher = Array.from(watches.byWatcher(), ([watcher, paths]) => [watcher, [...paths]]);
  assert.deepEqual(byWatcher, [
    [client, ['/a', '/b']],
    [other, ['/a']],
  ]);
});

test('the table reports the number of triggered watchers, unless it is zero', () => {
  const driver = new TreeDriver();
  const fired: (readonly [string | undefined, number])[] = [];
  const watches = new WatchTable((type, watchers) => fired.push([EVENT_NAMES[type], watchers]));
  driver.tree.listener = watches;
  const client = new WatchRecorder();
  driver.write(create('/a'));
  watches.addData('/a', client);
  watches.addData('/a', new WatchRecorder());
  watches.addChild('/a', client);
  driver.write(remove('/a'));
  assert.deepEqual(fired, [
    ['deleted', 2],
    ['deleted', 1],
  ]);
});
