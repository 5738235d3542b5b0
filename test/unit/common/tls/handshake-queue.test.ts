import assert from 'node:assert/strict';
import { it } from 'node:test';
import { HandshakeQueue } from '../../../../node/common/tls/handshake-queue.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { runIterations } from '../../../helpers/system/processes.ts';

it('handshakes start one per iteration, a few at a time, and slow ones give way', async () => {
  const timers = new ManualTimers();
  const queue = new HandshakeQueue(timers);
  const started: number[] = [];
  const leave = Array.from({ length: 30 }, (_, index) => queue.add(() => started.push(index)));
  await runIterations(1);
  assert.deepEqual(started, [0]);
  await runIterations();
  assert.deepEqual(started, [0, 1]);
  // One caller finishes, and the next in line gives up.
  leave[0]?.();
  leave[2]?.();
  await runIterations();
  assert.deepEqual(started.slice(2), [3]);
  timers.advance(30);
  await runIterations();
  assert.equal(started.length, 5);
  for (const cancel of leave) cancel();
  assert.equal(timers.pendingCount, 0);
});
