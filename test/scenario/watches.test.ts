/** Watches as they once went wrong in ZooKeeper: events that came twice, late, or not at all. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateMode, WatcherType } from '../../node/core/request/requests.ts';
import type { WatchTable } from '../../node/core/tree/watches/watches.ts';
import { CLOSE, create, multi, remove, setData } from '../helpers/tree/tree-driver.ts';
import { Recorder, setUp } from '../helpers/tree/watch-recorder.ts';

const NONE = {
  dataWatches: [],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  recursiveWatches: [],
};

test('removing the watches of one client removes those of others', () => {
  // ZOOKEEPER-1910. And those of another kind on the same path.
  const { driver, watches, client, next } = setUp('/a');
  const other = new Recorder();
  for (const one of [client, other]) {
    watches.addData('/a', one);
    watches.addChild('/a', one);
  }
  assert.equal(watches.removeWatch('/a', WatcherType.data, client), true);
  driver.write(setData('/a', '1'));
  driver.write(create('/a/b'));
  assert.deepEqual(client.heard, [`childrenChanged /a ${next + 1}`]);
  assert.deepEqual(other.heard, [`dataChanged /a ${next}`, `childrenChanged /a ${next + 1}`]);
});

test('a recursive watch is told of children that changed, which it never asked for', () => {
  // ZOOKEEPER-4475. It hears of the child itself; clients failed at the other event.
  const { driver, watches, client, next } = setUp('/a', '/a/b');
  watches.addPersistent('/a', client, true);
  watches.addPersistent('/a/b', client, true);
  driver.write(create('/a/b/c'));
  driver.write(remove('/a/b/c'));
  assert.deepEqual(client.heard, [`created /a/b/c ${next}`, `deleted /a/b/c ${next + 1}`]);
});

test('a change of children that a client was away for is not told', () => {
  // ZOOKEEPER-3145. The pzxid of the parent says so, whatever has come and gone again.
  for (const [away, name] of [
    [[create('/a/new')], 'a create'],
    [[remove('/a/old')], 'a delete'],
    [[create('/a/brief'), remove('/a/brief')], 'both'],
    [[multi(create('/a/m'), remove('/a/m'))], 'both in a multi'],
    [[create('/a/e', CreateMode.ephemeral), CLOSE], 'the end of a session'],
  ] as const) {
    const { driver, watches, client } = setUp('/a', '/a/old', '/b');
    const relativeZxid = driver.tree.lastZxid;
    for (const request of away) driver.write(request);
    watches.setWatches({ ...NONE, relativeZxid, childWatches: ['/a', '/b'] }, driver.tree, client);
    assert.deepEqual(client.heard, ['childrenChanged /a -1'], name);
  }
});

test('watches of connections that are gone are kept', () => {
  // ZOOKEEPER-1382. They were kept for ever when the connection ended on its way to be closed.
  const { driver, watches } = setUp('/a');
  for (let i = 0; i < 100; i += 1) {
    const client = new Recorder();
    fill(watches, client);
    watches.removeWatcher(client);
    watches.removeWatcher(client);
    driver.write(setData('/a', `${i}`));
    assert.deepEqual(client.heard, []);
  }
  assert.equal(watches.count, 0);
  assert.deepEqual(watches.summary, { connections: 0, paths: 0, watches: 0 });
});

function fill(watches: WatchTable, client: Recorder): void {
  watches.addData('/a', client);
  watches.addData('/missing', client);
  watches.addChild('/a', client);
  watches.addPersistent('/a', client, false);
  watches.addPersistent('/', client, true);
}
