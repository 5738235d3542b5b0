/** Decoding of power commands and responses: incomplete or out-of-range messages are rejected. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { denialReason } from '../../../../firmware-host/host/power/authorization.ts';
import { OFF_MS_MAX } from '../../../../firmware-host/host/power/off-times.ts';
import {
  createCommand,
  decodePowerCommand,
  decodePowerMessage,
  outcome,
} from '../../../../firmware-host/host/power/protocol.ts';

const OFF = { deed: 'off', sid: 2, forMs: 60_000, isNow: false, anyway: 4711 };

function decode(fields: object): object | null {
  return decodePowerCommand(new Map(Object.entries(fields)));
}

describe('a power command', () => {
  it('decodes unchanged', () => {
    assert.deepEqual(decode(OFF), OFF);
    const cycle = { ...OFF, deed: 'cycle', isDefaultTime: true };
    assert.deepEqual(decode(cycle), cycle);
    assert.deepEqual(decode(createCommand('status')), createCommand('status'));
    assert.deepEqual(decode(createCommand('on', 0)), createCommand('on', 0));
  });

  it('is rejected with an invalid board, off time or action', () => {
    for (const invalid of [
      { deed: 'toggle' },
      { deed: undefined },
      { sid: -1 },
      { sid: 2.5 },
      { sid: 999 },
      { sid: '2' },
      { forMs: 0 },
      { forMs: OFF_MS_MAX + 1 },
      { forMs: Number.POSITIVE_INFINITY },
      { isNow: 'yes' },
    ]) {
      assert.equal(decode({ ...OFF, ...invalid }), null, JSON.stringify(invalid));
    }
  });
});

describe("a host agent's response", () => {
  it('has terminal control characters replaced', () => {
    const step = new Map([
      ['type', 'step'],
      ['text', 'off\u001b[2J\u202e'],
    ]);
    assert.deepEqual(decodePowerMessage(step), { type: 'step', text: 'off?[2J?' });
  });

  it('is rejected without a valid outcome', () => {
    const fields: readonly [string, unknown][] = [
      ['type', 'outcome'],
      ['outcome', { end: 'well' }],
    ];
    assert.equal(decodePowerMessage(new Map(fields)), null);
    assert.equal(decodePowerMessage(new Map()), null);
  });

  it('is busy only if isBusy is true', () => {
    for (const busyField of [{ isBusy: true }, { isBusy: 'yes' }, {}]) {
      const sent = { type: 'outcome', outcome: { end: 'failed', text: 'No.', ...busyField } };
      assert.deepEqual(decodePowerMessage(new Map(Object.entries(sent))), {
        type: 'outcome',
        outcome: outcome('failed', 'No.', { isBusy: busyField.isBusy === true }),
      });
    }
  });
});

describe('authorization', () => {
  const localBoard = { ownSid: 1, sid: 1 };
  const remoteBoard = { ownSid: 1, sid: 2 };

  it('allows a user to switch any board, but only the local one without a key', () => {
    const user = { requester: 'person', deed: 'off' } as const;
    assert.equal(denialReason({ ...user, ...remoteBoard, hasKey: true }), null);
    assert.equal(denialReason({ ...user, ...localBoard, hasKey: false }), null);
    assert.match(
      denialReason({ ...user, ...remoteBoard, hasKey: false }) ?? '',
      /cannot switch other boards/,
    );
  });

  it('allows only another host agent to request a shutdown, and only of this board', () => {
    const host = { requester: 'host', deed: 'shutDown', hasKey: true } as const;
    assert.equal(denialReason({ ...host, ...localBoard }), null);
    assert.notEqual(denialReason({ ...host, ...remoteBoard }), null);
    assert.notEqual(denialReason({ ...host, ...localBoard, requester: 'person' }), null);
  });
});
