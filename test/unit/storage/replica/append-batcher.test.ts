import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { JournalRecord } from '../../../../node/core/zab/journal-record.ts';
import { AppendBatcher } from '../../../../node/storage/replica/append-batcher.ts';

let appended: { records: readonly JournalRecord[]; committed: number; onDurable: () => void }[];
let durable: number[];
let deferred: (() => void)[];
let appends: AppendBatcher;

beforeEach(() => {
  appended = [];
  durable = [];
  deferred = [];
  appends = new AppendBatcher({
    journal: {
      append: (records, committed, onDurable) => appended.push({ records, committed, onDurable }),
    },
    defer: (run) => deferred.push(run),
    onDurable: (token) => durable.push(token),
  });
});

function add(token: number, bytes = 10): JournalRecord {
  const record: JournalRecord = { type: 'txn', zxid: token, txn: new Uint8Array(bytes) };
  appends.add({ records: [record], committed: token - 1, token });
  return record;
}

it('batches the transactions of one iteration and reports only the last token', () => {
  const records = [add(1), add(2), add(3)];
  assert.equal(appended.length, 0);
  assert.equal(deferred.length, 1);
  deferred.pop()?.();
  assert.deepEqual(appended[0]?.records, records);
  assert.equal(appended[0]?.committed, 2);
  appended[0]?.onDurable();
  assert.deepEqual(durable, [3]);
  add(4);
  assert.equal(deferred.length, 1);
});

it('keeps the order and reports the token of every record that is not a transaction', () => {
  add(1);
  add(2);
  appends.add({ records: [{ type: 'promise', epoch: 2 }], committed: 0, token: 3 });
  add(4);
  add(5);
  deferred.pop()?.();
  assert.deepEqual(
    appended.map(({ records }) => records.map(({ type }) => type)),
    [['txn', 'txn', 'promise', 'txn', 'txn']],
  );
  appended[0]?.onDurable();
  assert.deepEqual(durable, [2, 3, 5]);
});

it('flushes early when the batch is large', () => {
  add(1, 60 * 1024);
  assert.equal(appended.length, 0);
  add(2, 60 * 1024);
  assert.equal(appended.length, 1);
});
