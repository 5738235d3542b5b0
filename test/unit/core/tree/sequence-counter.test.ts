/** The end of a parent's sequence numbers: watches, the warning, and who may see the path. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { WatchTable } from '../../../../node/core/tree/watches/watches.ts';
import { sequenceView } from '../../../../node/server/admin/view/sequence-view.ts';
import { agedTree, INT32_MAX } from '../../../helpers/apache/aged-data.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { create, remove, TreeDriver } from '../../../helpers/tree/tree-driver.ts';
import { WatchRecorder } from '../../../helpers/tree/watch-recorder.ts';

const DAY_MS = 86_400_000;

test('a counter that an old ZooKeeper has wrapped gives no numbers', () => {
  const driver = new TreeDriver(agedTree({ '/q': { cversion: -5 } }));
  const { err } = driver.write(create('/q/n', CreateMode.persistentSequential));
  assert.equal(err, ErrorCode.badArguments);
});

test('a restored child watch does not miss a create that the counter missed', () => {
  const driver = new TreeDriver(agedTree({ '/q': { cversion: INT32_MAX } }));
  const relativeZxid = driver.tree.lastZxid;
  driver.write(create('/q/n'));
  // The digest covers pzxid, so it must stay as on ZooKeeper.
  assert.equal(driver.tree.get('/q')?.pzxid, relativeZxid);
  const none = { dataWatches: [], existWatches: [], persistentWatches: [], recursiveWatches: [] };
  const client = new WatchRecorder();
  new WatchTable().setWatches({ relativeZxid, ...none, childWatches: ['/q'] }, driver.tree, client);
  assert.deepEqual(client.events, ['childrenChanged /q -1']);
});

test('a parent is reported from the last quarter of its numbers until it is deleted', () => {
  const receipts = { '/zookeeper/mqtt-receipts': { cversion: INT32_MAX } };
  const driver = new TreeDriver(agedTree({ '/q': { cversion: INT32_MAX - 2 ** 29 }, ...receipts }));
  const view = () => sequenceView(driver.tree, new RecordingLog(), 0);
  assert.deepEqual(view(), {});
  driver.write(create('/q/n'));
  assert.deepEqual(view(), { sequences: { parents: 1, numbersLeft: 2 ** 29 - 1 } });
  for (const request of [remove('/q/n'), remove('/q'), create('/q')]) driver.write(request);
  assert.deepEqual(view(), {});
});

test('its path is logged once a day, and when the numbers end', () => {
  const driver = new TreeDriver(agedTree({ '/q': { cversion: INT32_MAX - 1 } }));
  const log = new RecordingLog();
  for (const nowMs of [0, 1, DAY_MS - 1, DAY_MS, DAY_MS + 1]) sequenceView(driver.tree, log, nowMs);
  driver.write(create('/q/n'));
  sequenceView(driver.tree, log, DAY_MS + 2);
  const counts = log.lines.map((line) => /\/q has (\d) sequence numbers left/.exec(line)?.[1]);
  assert.deepEqual(counts, ['1', '1', '0']);
});
