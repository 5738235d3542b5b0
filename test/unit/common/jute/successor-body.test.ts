/** The wire format of leadership transfer. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Encoder } from 'cbor-x';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import {
  decodeFromLeader,
  decodeFromLearner,
  decodeSuccessorBody,
  encodeMessage,
  encodeSuccessorBody,
} from '../../../../node/common/jute/quorum-packet.ts';
import { decodeTrailer, encodeTrailer } from '../../../../node/common/jute/trailer.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';

describe('successor packets', () => {
  it('are accepted only from a leader', () => {
    const messages: readonly ZabMessage[] = [
      { type: 'successor', sid: 3, epoch: 7 },
      { type: 'succeed', zxid: makeZxid(6, 12) },
    ];
    for (const message of messages) {
      const bytes = encodeMessage(new JuteWriter(), message).take();
      assert.deepEqual(decodeFromLeader(bytes), message);
      assert.throws(() => decodeFromLearner(bytes), JuteError);
    }
  });

  it('are negotiated with a boolean followsSuccessor in the trailer', () => {
    const trailer = { supportsTransfer: true };
    assert.deepEqual(decodeTrailer(encodeTrailer(trailer)), trailer);
    assert.deepEqual(decodeTrailer(new Encoder().encode({ followsSuccessor: 1 })), {});
  });

  it('may have unknown keys but must have a valid sid', () => {
    const codec = new Encoder({ useRecords: false, variableMapSize: true });
    assert.equal(decodeSuccessorBody(codec.encode({ sid: 3, more: 'of it' })), 3);
    assert.equal(decodeSuccessorBody(encodeSuccessorBody(0)), 0);
    for (const item of [{}, { sid: -1 }, { sid: 1.5 }, { sid: '3' }, null, 3, [3]]) {
      assert.throws(() => decodeSuccessorBody(codec.encode(item)), JuteError);
    }
    assert.throws(() => decodeSuccessorBody(Uint8Array.of(0xff, 1)), JuteError);
    assert.throws(() => decodeSuccessorBody(new Uint8Array(0)), JuteError);
  });
});
