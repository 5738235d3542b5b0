/** How often `picket elect` rejoins when its terms keep ending early. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RejoinDelay } from '../../../../node/tools/cli/script/rejoin-delay.ts';

for (const isLost of [false, true]) {
  test(`short terms that ${isLost ? 'are lost' : 'fail'} back off to five minutes`, () => {
    const rejoin = new RejoinDelay();
    const delaysMs: number[] = [];
    let nowMs = 0;
    while (nowMs < 86_400_000) {
      const delayMs = rejoin.nextMs(nowMs, nowMs + 100, isLost);
      delaysMs.push(delayMs);
      nowMs += 100 + delayMs;
    }
    const firstMs = isLost ? 0 : 1000;
    assert.deepEqual(delaysMs.slice(0, 7), [firstMs, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
    assert.equal(delaysMs.at(-1), 300_000);
    assert.ok(delaysMs.length < 310, `${delaysMs.length} elections a day`);
    assert.equal(rejoin.nextMs(nowMs, nowMs + 31_000, isLost), firstMs);
  });
}
