/** The total outbound backlog of a port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutboundLedger } from '../../../node/net/client/outbound-ledger.ts';

test('it sums the latest backlog of each connection and finds the largest', () => {
  const ledger = new OutboundLedger<string>(100);
  assert.equal(ledger.worst(), undefined);
  ledger.note('a', 40);
  ledger.note('b', 60);
  assert.deepEqual([ledger.total, ledger.isFull], [100, false]);
  ledger.note('a', 70);
  assert.deepEqual([ledger.total, ledger.isFull, ledger.worst()], [130, true, 'a']);
  ledger.note('a', 0);
  assert.deepEqual([ledger.total, ledger.isFull, ledger.worst()], [60, false, 'b']);
  ledger.note('b', 0);
  assert.deepEqual([ledger.total, ledger.worst()], [0, undefined]);
});
