/** The trailer of FOLLOWERINFO and LEADERINFO, with valid, unknown and invalid contents. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeFromLeader,
  decodeFromLearner,
  encodeMessage,
} from '../../../../node/common/jute/quorum-packet.ts';
import { decodeTrailer, encodeTrailer } from '../../../../node/common/jute/trailer.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { hex } from '../../../helpers/net/jute.ts';
import { leaderInfo, learnerInfo } from '../../../helpers/zab/zab-driver.ts';

function encode(message: ZabMessage): Buffer {
  return encodeMessage(new JuteWriter(), message).take();
}

test('the heartbeat interval round-trips', () => {
  for (const heartbeatMs of [1, 23, 24, 255, 256, 60_000]) {
    assert.deepEqual(decodeTrailer(encodeTrailer({ heartbeatMs })), { heartbeatMs });
  }
});

test('an empty trailer has no bytes, as in ZooKeeper', () => {
  assert.equal(encodeTrailer({}).length, 0);
  assert.deepEqual(decodeTrailer(new Uint8Array(0)), {});
});

test('a heartbeat that is out of range or has the wrong type is ignored', () => {
  // {"heartbeatMs": 0}, 60001, -1, 1.5, "20", null, [20]
  const key = '6b 686561727462656174 4d73';
  for (const value of ['00', '19ea61', '20', 'f93e00', '623230', 'f6', '8114']) {
    assert.deepEqual(decodeTrailer(hex(`a1 ${key} ${value}`)), {}, value);
  }
  assert.deepEqual(decodeTrailer(hex(`a1 ${key} 14`)), { heartbeatMs: 20 });
});

test('a key of a later version is skipped', () => {
  // {"later": [1, {"x": true}], "heartbeatMs": 20}
  const bytes = hex('a2 656c61746572 82 01 a1 6178 f5 6b 686561727462656174 4d73 14');
  assert.deepEqual(decodeTrailer(bytes), { heartbeatMs: 20 });
});

test('bytes that are not a map decode as an empty trailer and never throw', () => {
  const prng = new Prng(5);
  for (let i = 0; i < 5000; i += 1) {
    const bytes = Uint8Array.from({ length: prng.below(40) }, () => prng.below(256));
    const { heartbeatMs = 1 } = decodeTrailer(bytes);
    assert.ok(Number.isInteger(heartbeatMs) && heartbeatMs >= 1 && heartbeatMs <= 60_000);
  }
  for (const bytes of ['14', '83010203', '6161', 'f6', 'ff', 'a1', 'bb ffffffffffffffff']) {
    assert.deepEqual(decodeTrailer(hex(bytes)), {}, bytes);
  }
  assert.deepEqual(decodeTrailer(new Uint8Array(1024 * 1024).fill(0x5f)), {});
});

test("ZooKeeper's FOLLOWERINFO and LEADERINFO have no trailer, and Picket's round-trip", () => {
  const { boot: _, ...info } = learnerInfo(2, 6);
  const { boot: __, ...leaderMessage } = leaderInfo(7);
  assert.deepEqual(decodeFromLearner(encode(info)), info);
  const zookeeperBytes =
    '0000000b 0000000600000000 00000014 0000000000000002 00010000 0000000000000000';
  assert.deepEqual(decodeFromLearner(hex(`${zookeeperBytes} ffffffff`)), info);
  assert.deepEqual(encode(info), hex(`${zookeeperBytes} ffffffff`));
  assert.deepEqual(decodeFromLeader(encode(leaderMessage)), leaderMessage);
  for (const trailer of [
    { heartbeatMs: 20 },
    { boot: '00ff' },
    { heartbeatMs: 60_000, boot: 'x' },
    { hasVote: false },
    { acknowledged: makeZxid(2 ** 21 - 1, 2 ** 32 - 1) },
  ]) {
    const follower = { ...info, ...trailer };
    const leader = { ...leaderMessage, ...trailer };
    assert.deepEqual(decodeFromLearner(encode(follower)), follower);
    assert.deepEqual(decodeFromLeader(encode(leader)), leader);
  }
});
