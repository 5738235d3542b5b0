/** A pause may time out just after a leader was found. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { ElectionPause } from '../../../../node/server/sessions/election-pause.ts';

test('the service resumes if the awaited sync completes after the timeout', async () => {
  let isResumed = false;
  const pause: ElectionPause = new ElectionPause({
    timeoutMs: 50,
    clock: systemClock,
    clients: () => [],
    onTimeout: () => pause.end(),
  });
  pause.begin();
  pause.awaitSync(() => {
    isResumed = true;
  });
  while (pause.isActive) await nextIteration();
  assert.equal(pause.onSyncDone(), true);
  await nextIteration();
  assert.ok(isResumed);
});
