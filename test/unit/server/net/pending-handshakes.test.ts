/** Which incomplete handshake gives way when all slots are in use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  HANDSHAKES_MAX,
  PendingHandshakes,
} from '../../../../node/server/net/peer/security/pending-handshakes.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';

test('a flood from one address evicts only its own handshakes, and stale ones', () => {
  const timers = new ManualTimers();
  const evicted: string[] = [];
  const pending = new PendingHandshakes<{ remoteAddress: string }>(5000, timers, (caller) => {
    evicted.push(caller.remoteAddress);
  });
  pending.add({ remoteAddress: 'stale' });
  timers.advance(1000);
  pending.add({ remoteAddress: 'server' });
  for (let i = 0; i < 2 * HANDSHAKES_MAX; i += 1) pending.add({ remoteAddress: 'flood' });
  assert.deepEqual([...new Set(evicted)], ['stale', 'flood']);
  assert.equal(pending.clear().length, HANDSHAKES_MAX);
  assert.equal(timers.pendingCount, 0);
});
