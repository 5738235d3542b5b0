/** When a sensor is read again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Sensor } from '../../../../node/common/signals/sensor.ts';
import { READING_EXPIRES_MS, type Reading } from '../../../../node/common/signals/signal.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';

test('a rarely read sensor is retried after a timeout, before it counts as lost', async () => {
  const clock = new ManualTimers();
  let respond: (reading: Reading) => void = () => assert.fail();
  const read = () =>
    new Promise<Reading>((resolve) => {
      respond = resolve;
    });
  const source = { intervalMs: 60_000, read };
  const sensor = new Sensor('wear', source, () => source, clock);
  const reading = sensor.read();
  clock.advance(1000);
  assert.equal((await reading).state, 'unknown');
  respond({ state: 'known', value: 10, text: '' });
  await setImmediate();
  assert.ok(sensor.dueAtMs < READING_EXPIRES_MS);
});
