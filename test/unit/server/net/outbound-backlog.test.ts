/** The total outbound backlog of a port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutboundBacklog } from '../../../../node/server/net/client/outbound-backlog.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

test('OutboundBacklog sums the latest backlog of each connection and finds the largest', () => {
  const a = { progress: 0, outboundBytes: 0, takeTurn: assert.fail, evict: assert.fail };
  const b = { ...a, progress: 1 };
  const backlog = new OutboundBacklog(100, 10, new VirtualClock(0));
  assert.equal(backlog.largest(), undefined);
  backlog.update(a, 40);
  backlog.update(b, 60);
  assert.deepEqual([backlog.total, backlog.isFull], [100, false]);
  backlog.update(a, 70);
  assert.deepEqual([backlog.total, backlog.isFull, backlog.largest()], [130, true, a]);
  backlog.update(a, 0);
  assert.deepEqual([backlog.total, backlog.isFull, backlog.largest()], [60, false, b]);
  backlog.update(b, 0);
  assert.deepEqual([backlog.total, backlog.largest()], [0, undefined]);
});
