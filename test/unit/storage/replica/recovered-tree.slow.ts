/** The in-memory state after replaying a journal of any length. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { Prng } from '../../../../node/core/prng.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import {
  DEFAULT_WINDOW_LIMITS,
  History,
  type HistoryEntry,
} from '../../../../node/core/zab/history.ts';
import type { JournalRecord, TxnRecord } from '../../../../node/core/zab/journal-record.ts';
import type { Zxid } from '../../../../node/core/zxid.ts';
import {
  type JournalReadResult,
  readJournal,
} from '../../../../node/storage/log/journal/journal-reader.ts';
import type { CommittedSink } from '../../../../node/storage/log/journal/replay.ts';
import { type OpenedStore, Store } from '../../../../node/storage/replica/store.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { options } from '../../../helpers/storage/log-journal.ts';
import { Workload } from '../../../helpers/storage/log-workload.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { create, dump, header, setData, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const PENDING = 30;

function open(disk: SimDisk): OpenedStore {
  const onFailure = (error: Error): void => assert.fail(error);
  return Store.open({
    disk,
    dataDir: '/data',
    dataLogDir: '/data',
    sid: 1,
    journal: { segmentBytes: 1024 * 1024, isPacked: false, flushIntervalMs: 0 },
    log: quietLog,
    onDurable: () => {},
    onFailed: onFailure,
    onFull: onFailure,
    onSnapshotFailed: onFailure,
    metrics: new MetricsRegistry(),
    newSeed: undefined,
    defer: (run) => run(),
    timers: new VirtualClock(),
  });
}

test('a long journal yields the whole tree but only the newest transactions', () => {
  const disk = new SimDisk();
  const { store } = open(disk);
  const writer = new JuteWriter();
  const append = (records: readonly JournalRecord[], committed: Zxid): void => {
    store.append({ records, committed, token: 1 });
    disk.run();
  };
  const driver = new TreeDriver();
  const propose = (request: WriteRequest): TxnRecord => {
    const txn = driver.propose(request);
    const zxid = driver.tree.lastZxid + driver.inFlight;
    return { type: 'txn', zxid, txn: Buffer.from(encodeTxn(writer, header(zxid), txn)) };
  };
  const written: HistoryEntry[] = [];
  const write = (request: WriteRequest): TxnRecord => {
    const record = propose(request);
    written.push(record);
    driver.commit();
    return record;
  };
  append([write(create('/a'))], 0);
  for (let batch = 0; batch * 500 < DEFAULT_WINDOW_LIMITS.entriesMax + 1000; batch += 1) {
    const committed = driver.tree.lastZxid;
    append(
      Array.from({ length: 500 }, (_, i) => write(setData('/a', `${batch} ${i}`))),
      committed,
    );
  }
  const committed = driver.tree.lastZxid;
  const pending = Array.from({ length: PENDING }, (_, i) => propose(setData('/a', `pending ${i}`)));
  append(pending, committed);
  store.close(() => {});
  disk.run();

  const { tree, history } = open(disk);
  assert.deepEqual(dump(tree), dump(driver.tree));
  assert.equal(history.entries.length, DEFAULT_WINDOW_LIMITS.entriesMax + PENDING);
  const actual = new History(history);
  const entries = [...written, ...pending];
  const expected = new History({ ...history, base: 0, entries });
  assert.equal(actual.windowBase, expected.windowBase);
  const textsOf = (it: History): string[] => it.entriesAfter(actual.windowBase).map(textOf);
  assert.deepEqual(textsOf(actual), textsOf(expected));
  assert.equal(actual.outstanding, PENDING);
});

class RecordingSink implements CommittedSink {
  snapshotZxid: Zxid | null = null;
  readonly txns: string[] = [];

  begin(snapshotZxid: Zxid): void {
    assert.equal(this.snapshotZxid, null);
    this.snapshotZxid = snapshotZxid;
  }

  apply(txn: HistoryEntry): void {
    this.txns.push(textOf(txn));
  }
}

function textOf({ zxid, txn }: HistoryEntry): string {
  return `${zxid} ${Buffer.from(txn).toString('hex')}`;
}

test('the sink receives exactly the committed part of the history, after any crash', () => {
  let delivered = 0;
  for (let seed = 1; seed <= 60; seed += 1) {
    const disk = new SimDisk();
    disk.failAt(100 + 10 * seed, { type: 'crash' });
    new Workload(disk, seed).run(200);
    disk.powerCut(new Prng(seed));
    const read = (sink?: CommittedSink): JournalReadResult => {
      const reading = readJournal(options(disk), sink);
      assert.ok(reading !== null);
      return reading;
    };
    const { history } = read();
    const recordingSink = new RecordingSink();
    const remainingHistory = read(recordingSink).history;
    const count = history.txns.filter(({ zxid }) => zxid <= history.committed).length;
    assert.equal(recordingSink.snapshotZxid, history.snapshotZxid);
    assert.deepEqual(recordingSink.txns, history.txns.slice(0, count).map(textOf));
    assert.deepEqual(remainingHistory, { ...history, txns: history.txns.slice(count) });
    delivered += count;
  }
  assert.ok(delivered > 100, `${delivered} transactions`);
});
