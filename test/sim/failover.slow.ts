/**
 * No failover waits for a timer, however the leader stops. The shortest timer involved, the redial
 * delay, is 100 ms. Each seed orders messages and flushes differently.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { measureFailovers, type StopKind } from './failover.ts';

const STOP_KINDS: readonly StopKind[] = ['kill', 'failStop', 'stop', 'transfer'];
const SHORTEST_TIMER_MS = 100;
/** `npm run suite -- long` uses more seeds. */
const { PICKET_FAILOVER_SEEDS: SEEDS = 2 } = process.env;

describe('when the leader stops', () => {
  for (const participants of [3, 5]) {
    it(`${participants} servers fail over without waiting for a timer`, async () => {
      for (let seed = 100; seed < 100 + Number(SEEDS); seed += 1) {
        const gaps = await measureFailovers(seed, [...STOP_KINDS, ...STOP_KINDS], {
          participants,
          diskLatencyMaxMs: 5,
        });
        for (const { end, waitedMs, losses, trace } of gaps) {
          const text = `seed ${seed}, ${end}: ${waitedMs} ms\n${trace.slice(-50).join('\n')}`;
          assert.ok(waitedMs < SHORTEST_TIMER_MS, text);
          assert.equal(losses, 0, text);
        }
      }
    });
  }
});
