/** The host agent's codec on the test vectors that it shares with the firmware: hw/vectors.json. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { encodeFrame, FrameReader } from '../../../../firmware-host/serial/frames.ts';
import {
  decodeItems,
  encodeCommand,
  encodeHello,
  encodeItems,
  readMessage,
} from '../../../../firmware-host/serial/messages.ts';
import { vectors } from '../../../helpers/boards/supervisor-vectors.ts';

/** Decodes a stream that arrives in chunks of `chunkBytes`. */
function read(hex: string, chunkBytes: number): { messages: number[][]; dropped: number } {
  const messages: number[][] = [];
  const reader = new FrameReader((bytes) => {
    const items = decodeItems(bytes);
    if (items !== null) messages.push(items);
    return items !== null;
  });
  const stream = Buffer.from(hex, 'hex');
  for (let at = 0; at < stream.length; at += chunkBytes) {
    reader.push(stream.subarray(at, at + chunkBytes));
  }
  return { messages, dropped: reader.dropped };
}

function findVector(about: string): number[] {
  return vectors.messages.find((it) => it.about === about)?.items ?? assert.fail(about);
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

describe("the host agent's codec", () => {
  it('encodes every message as its frame', () => {
    assert.ok(vectors.messages.length > 5);
    for (const { about, items, frame } of vectors.messages) {
      assert.equal(hex(encodeFrame(encodeItems(items))), frame, about);
    }
  });

  it('finds the messages amid garbage, partial frames and foreign frames', () => {
    assert.ok(vectors.streams.length > 20);
    for (const { about, bytes, messages, dropped } of vectors.streams) {
      for (const chunkBytes of [1, 7, 5000]) {
        assert.deepEqual(read(bytes, chunkBytes), { messages, dropped }, about);
      }
    }
  });

  it('encodes hellos and commands', () => {
    const [, , from = 0, seq = 0] = findVector('a host is here');
    assert.deepEqual(decodeItems(encodeHello(from, seq)), findVector('a host is here'));
    const command = { from: 1, seq: 256, boot: 481820, until: 61000, board: 2 };
    assert.deepEqual(
      decodeItems(encodeCommand({ ...command, isOff: true, back: 120000 })),
      findVector('switch board 2 off for a minute'),
    );
  });

  it("decodes the supervisor's messages", () => {
    const status = readMessage(findVector('how all boards are'));
    assert.ok(status?.kind === 'status');
    assert.deepEqual(
      status.boards.map(({ state }) => state),
      ['powered', 'powered', 'lost', 'off', 'neverPowered', 'unknown'],
    );
    assert.deepEqual(status.boards[3], { state: 'off', millivolts: 0, restoreInSeconds: 59 });
    const powerLoss = { kind: 'powerLoss', boot: 481820, count: 0, board: 3, now: 60000 };
    assert.deepEqual(readMessage(findVector('the 5 V of board 3 has fallen')), powerLoss);
    const refusal = readMessage(findVector('the command is for another run'));
    assert.ok(refusal?.kind === 'refusal' && refusal.reason === 1 && refusal.seq === 256);
  });

  it('rejects a message that is incomplete or names an invalid board', () => {
    const complete = findVector('how all boards are');
    assert.equal(readMessage(complete.slice(0, -1)), null);
    assert.equal(readMessage(complete.with(7, 5)), null);
    assert.notEqual(readMessage([...complete, 9, 9]), null);
    for (const board of [0, 7]) assert.equal(readMessage([1, 17, 1, 0, board, 5]), null);
    assert.equal(readMessage([1, 17, 1, 0, 3]), null);
    assert.equal(readMessage([1, 18, 1, 2, 3, 4]), null);
    assert.equal(readMessage([1, 99, 1, 2, 3, 4]), null);
  });

  it('refuses to encode an oversized message', () => {
    assert.throws(() => encodeFrame(new Uint8Array(97)), /at most 96 bytes, not 97/);
  });
});
