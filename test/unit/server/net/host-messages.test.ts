/** Decoding of oversized, incomplete and malformed messages from the host agent. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseBoardFacts } from '../../../../node/core/boards/board-facts.ts';
import {
  decodeHostAgentMessage,
  type HostReading,
} from '../../../../node/server/net/local/host-messages.ts';

function decodeReadings(...items: readonly unknown[]): readonly HostReading[] {
  const message = decodeHostAgentMessage(
    new Map<string, unknown>(Object.entries({ readings: items, type: 'readings' })),
  );
  assert.equal(message?.type, 'readings');
  return message.readings;
}

describe('readings from the host agent', () => {
  it('are validated individually', () => {
    const lost = { signal: 'mains', state: 'known', value: 0, text: 'lost' };
    const unknownReading = { signal: 'battery', state: 'unknown', text: 'x'.repeat(400) };
    assert.deepEqual(decodeReadings(lost, 5, null, { ...lost, state: 'guessed' }, unknownReading), [
      lost,
      { ...unknownReading, value: 0, text: 'x'.repeat(300) },
    ]);
  });

  it('never report mains loss because of a missing value', () => {
    const present = { signal: 'mains', state: 'known', text: 'there' };
    const values = [undefined, null, '1', Number.NaN, Number.POSITIVE_INFINITY];
    assert.deepEqual(decodeReadings(...values.map((value) => ({ ...present, value }))), []);
  });
});

describe('board facts', () => {
  it('are limited to a few short strings, whatever the input', () => {
    const reported = {
      model: 'm'.repeat(200),
      memory: 8,
      disk: '',
      network: 'eth0',
      colour: 'green',
    };
    assert.deepEqual(parseBoardFacts(reported), { model: 'm'.repeat(120), network: 'eth0' });
    for (const invalid of [undefined, null, 'model', 5, []]) {
      assert.deepEqual(parseBoardFacts(invalid), {});
    }
  });
});
