/** Regression tests for known ZooKeeper watch bugs: duplicate, late and missing events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateMode, WatcherType } from '../../node/core/request/requests.ts';
import type { WatchTable } from '../../node/core/tree/watches/watches.ts';
import { CLOSE, create, multi, remove, setData } from '../helpers/tree/tree-driver.ts';
import { setUp, WatchRecorder } from '../helpers/tree/watch-recorder.ts';

const NO_WATCHES = {
  dataWatches: [],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  recursiveWatches: [],
};

test("removing one client's watches keeps those of other clients", () => {
  // ZOOKEEPER-1910. Watches of another kind on the same path are also kept.
  const { driver, watches, client, next } = setUp('/a');
  const other = new WatchRecorder();
  for (const watcher of [client, other]) {
    watches.addData('/a', watcher);
    watches.addChild('/a', watcher);
  }
  assert.equal(watches.removeWatch('/a', WatcherType.data, client), true);
  driver.write(setData('/a', '1'));
  driver.write(create('/a/b'));
  assert.deepEqual(client.events, [`childrenChanged /a ${next + 1}`]);
  assert.deepEqual(other.events, [`dataChanged /a ${next}`, `childrenChanged /a ${next + 1}`]);
});

test('a recursive watch gets no childrenChanged events', () => {
  // ZOOKEEPER-4475. It gets the event for the child itself; the extra event broke clients.
  const { driver, watches, client, next } = setUp('/a', '/a/b');
  watches.addPersistent('/a', client, true);
  watches.addPersistent('/a/b', client, true);
  driver.write(create('/a/b/c'));
  driver.write(remove('/a/b/c'));
  assert.deepEqual(client.events, [`created /a/b/c ${next}`, `deleted /a/b/c ${next + 1}`]);
});

test('a reconnecting client is notified of child changes that it missed', () => {
  // ZOOKEEPER-3145. The parent's pzxid shows the change, even if the child was deleted again.
  for (const [missedWrites, name] of [
    [[create('/a/new')], 'a create'],
    [[remove('/a/old')], 'a delete'],
    [[create('/a/brief'), remove('/a/brief')], 'both'],
    [[multi(create('/a/m'), remove('/a/m'))], 'both in a multi'],
    [[create('/a/e', CreateMode.ephemeral), CLOSE], 'a closed session'],
  ] as const) {
    const { driver, watches, client } = setUp('/a', '/a/old', '/b');
    const relativeZxid = driver.tree.lastZxid;
    for (const request of missedWrites) driver.write(request);
    watches.setWatches(
      { ...NO_WATCHES, relativeZxid, childWatches: ['/a', '/b'] },
      driver.tree,
      client,
    );
    assert.deepEqual(client.events, ['childrenChanged /a -1'], name);
  }
});

test('the watches of closed connections are removed', () => {
  // ZOOKEEPER-1382. Watches leaked if the connection dropped while it was being closed.
  const { driver, watches } = setUp('/a');
  for (let i = 0; i < 100; i += 1) {
    const client = new WatchRecorder();
    addAllWatchKinds(watches, client);
    watches.removeWatcher(client);
    watches.removeWatcher(client);
    driver.write(setData('/a', `${i}`));
    assert.deepEqual(client.events, []);
  }
  assert.equal(watches.count, 0);
  assert.deepEqual(watches.summary, { connections: 0, paths: 0, watches: 0 });
});

function addAllWatchKinds(watches: WatchTable, client: WatchRecorder): void {
  watches.addData('/a', client);
  watches.addData('/missing', client);
  watches.addChild('/a', client);
  watches.addPersistent('/a', client, false);
  watches.addPersistent('/', client, true);
}
