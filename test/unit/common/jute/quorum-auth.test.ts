/** The packets of SASL between servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import { encodeAuthPacket, readAuthPacket } from '../../../../node/common/jute/quorum-auth.ts';
import { Prng } from '../../../../node/core/prng.ts';

test('a packet is read once it is complete, and damage causes only a JuteError', () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const prng = new Prng(seed);
    const token = Buffer.from(Array.from({ length: prng.below(40) }, () => prng.below(256)));
    const status = prng.below(3) - 1;
    const bytes = encodeAuthPacket(status, token);
    const expected = { status, token, bytesUsed: bytes.length };
    assert.deepEqual(readAuthPacket(Buffer.concat([bytes, token])), expected, `seed ${seed}`);
    assert.equal(readAuthPacket(bytes.subarray(0, prng.below(bytes.length))), null, `seed ${seed}`);
    bytes[prng.below(16)] = prng.below(256);
    try {
      assert.ok((readAuthPacket(bytes)?.bytesUsed ?? 0) <= bytes.length);
    } catch (error) {
      assert.ok(error instanceof JuteError, `seed ${seed}: ${error}`);
    }
  }
});

test("Java's null token is empty, and an oversized token is refused before it arrives", () => {
  const head = (length: string): Buffer => Buffer.from(`5f2435013501edcc00000000${length}`, 'hex');
  assert.deepEqual(readAuthPacket(head('ffffffff'))?.token, Buffer.alloc(0));
  assert.equal(readAuthPacket(head('00001000')), null);
  assert.throws(() => readAuthPacket(head('00001001')), /at most 4096/);
});
