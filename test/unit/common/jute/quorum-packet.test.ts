/** Quorum port messages: round trips, compatibility with ZooKeeper's bytes, and invalid input. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeFromLeader,
  decodeFromLearner,
  encodeMessage,
} from '../../../../node/common/jute/quorum-packet.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { assertExactLengthRequired, assertFuzzContained, hex } from '../../../helpers/net/jute.ts';
import { FROM_LEADER, FROM_LEARNER } from '../../../helpers/net/quorum-samples.ts';

function encode(message: ZabMessage): Buffer {
  return encodeMessage(new JuteWriter(), message).take();
}

const DIRECTIONS = [
  { name: 'a learner', messages: FROM_LEARNER, decode: decodeFromLearner },
  { name: 'a leader', messages: FROM_LEADER, decode: decodeFromLeader },
] as const;

for (const { name, messages, decode } of DIRECTIONS) {
  test(`messages from ${name} round-trip`, () => {
    for (const message of messages) assert.deepEqual(decode(encode(message)), message);
  });

  test(`truncated, padded or corrupted packets from ${name} are rejected`, () => {
    for (const message of messages) assertExactLengthRequired(encode(message), decode);
    const counts = assertFuzzContained(new Prng(11), 5000, messages.map(encode), decode);
    assert.ok(counts.decoded > 100 && counts.refused > 100, JSON.stringify(counts));
  });
}

test('a forwarded request never gets the ids of the previous one', () => {
  const [ann, amy] = ['ann:hash', 'amy:hash'].map((id) => ({ scheme: 'digest', id }));
  assert.ok(ann && amy);
  const body = Buffer.alloc(0);
  // The same buffer for all, so that a decoder that kept a view of it would be misled.
  const bytes = Buffer.alloc(256);
  for (const ids of [[ann], [ann], [amy], [amy, ann], [amy], [], [ann]]) {
    const message = {
      type: 'request',
      session: NO_SESSION,
      cxid: 1,
      opCode: 5,
      body,
      ids,
    } as const;
    assert.deepEqual(decodeFromLearner(bytes, 3, 3 + encode(message).copy(bytes, 3)), message);
  }
});

test('packets have the same bytes as in ZooKeeper', () => {
  const expected: [ZabMessage | undefined, string][] = [
    [
      FROM_LEARNER[0],
      `0000000b 0000000600000000 00000014 0000000000000002 00010000 0000000100000001 ffffffff`,
    ],
    [FROM_LEARNER[4], '00000003 000000070000002a ffffffff ffffffff'],
    // Not a null buffer: a ZooKeeper leader reads the data without a null check.
    [FROM_LEARNER[5], '00000005 000000070000002a 00000000 ffffffff'],
    [FROM_LEARNER[7], `00000006 ffffffffffffffff 0000000c 01000123fffffffb 00007530 ffffffff`],
    [FROM_LEADER[0], '00000011 0000000700000000 00000004 00010000 ffffffff'],
    [FROM_LEADER[8], '0000000c ffffffffffffffff ffffffff ffffffff'],
    [FROM_LEADER[10], '00000006 ffffffffffffffff 00000009 01000123fffffffb 01 ffffffff'],
    [FROM_LEADER[12], '00000007 0000000000000000 ffffffff ffffffff'],
  ];
  for (const [message, bytes] of expected) {
    assert.ok(message);
    assert.deepEqual(encode(message), hex(bytes), message.type);
  }
});

test('unknown bytes after the handshake fields are ignored', () => {
  const info = hex(
    '0000000b 0000000600000000 00000016 0000000000000002 00010000 0000000100000001 a0a0 ffffffff',
  );
  assert.deepEqual(decodeFromLearner(info), FROM_LEARNER[0]);
  const leader = hex('00000011 0000000700000000 00000006 00010000 a0a0 ffffffff');
  assert.deepEqual(decodeFromLeader(leader), FROM_LEADER[0]);
  const ack = hex('00000012 000000070000002a 00000006 00000006 a0a0 ffffffff');
  assert.deepEqual(decodeFromLearner(ack), FROM_LEARNER[2]);
});

test('each decoder rejects packets of the other direction', () => {
  for (const message of FROM_LEADER) {
    if (message.type === 'ping' || message.type === 'revalidated') continue;
    assert.throws(() => decodeFromLearner(encode(message)), /a learner does not send/);
  }
  for (const message of FROM_LEARNER) {
    if (message.type === 'ping' || message.type === 'revalidate') continue;
    assert.throws(() => decodeFromLeader(encode(message)), /a leader does not send/);
  }
});

test('an epoch too large for a number is rejected with the field name', () => {
  const bytes = encode({ type: 'ack', zxid: 0 });
  bytes.writeInt32BE(2 ** 21, 4);
  assert.throws(() => decodeFromLearner(bytes), /packet zxid has epoch 2097152/);
  const epoch = hex('0000000a 0000000700000001 ffffffff ffffffff');
  assert.throws(() => decodeFromLeader(epoch), /NEWLEADER zxid is not \(epoch, 0\)/);
});
