/** The total outbound backlog of a port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutboundLedger } from '../../../node/net/client/outbound-ledger.ts';

test('the ledger sums the latest backlog of each connection and finds the largest', () => {
  const ledger = new OutboundLedger<string>(100);
  assert.equal(ledger.largest(), undefined);
  ledger.update('a', 40);
  ledger.update('b', 60);
  assert.deepEqual([ledger.total, ledger.isFull], [100, false]);
  ledger.update('a', 70);
  assert.deepEqual([ledger.total, ledger.isFull, ledger.largest()], [130, true, 'a']);
  ledger.update('a', 0);
  assert.deepEqual([ledger.total, ledger.isFull, ledger.largest()], [60, false, 'b']);
  ledger.update('b', 0);
  assert.deepEqual([ledger.total, ledger.largest()], [0, undefined]);
});
