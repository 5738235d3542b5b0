import assert from 'node:assert/strict';
import fs from 'node:fs';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { deflateSync } from 'node:zlib';
import { snappyCompress } from 'hysnappy';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { TreeImage } from '../../../../node/core/tree/tree-image.ts';
import { adler32 } from '../../../../node/storage/apache/adler32.ts';
import { ApacheSnapshotDamagedError } from '../../../../node/storage/apache/errors.ts';
import { SnappyDecoder } from '../../../../node/storage/apache/snappy.ts';
import { readApacheSnapshot } from '../../../../node/storage/apache/snapshot-file.ts';
import { ApacheFixture, create } from '../../../helpers/apache/apache-files.ts';

test('Adler-32 matches zlib, in one piece and incrementally', () => {
  const prng = new Prng(1);
  for (const length of [0, 1, 3799, 3800, 3801, 100_000]) {
    const bytes = Buffer.from(Array.from({ length }, () => prng.next() & 0xff));
    const expected = deflateSync(bytes).readUInt32BE(deflateSync(bytes).length - 4);
    assert.equal(adler32(bytes), expected, `${length} bytes`);
    const half = length >>> 1;
    assert.equal(adler32(bytes.subarray(half), adler32(bytes.subarray(0, half))), expected);
  }
  const ones = Buffer.alloc(70_000, 0xff);
  assert.equal(adler32(ones), deflateSync(ones).readUInt32BE(deflateSync(ones).length - 4));
});

function buildSnappyStream(...blocks: readonly string[]): Buffer {
  const parts: Buffer[] = [Buffer.from('\x82SNAPPY\0\0\0\0\x01\0\0\0\x01', 'latin1')];
  for (const block of blocks) {
    const packed = snappyCompress(new TextEncoder().encode(block));
    parts.push(new JuteWriter().buffer(packed).take());
  }
  return Buffer.concat(parts);
}

function decode(stream: Buffer, chunkBytes: number): Promise<string> {
  const decoder = new SnappyDecoder();
  for (let offset = 0; offset < stream.length; offset += chunkBytes) {
    decoder.write(stream.subarray(offset, offset + chunkBytes));
  }
  decoder.end();
  return text(decoder);
}

test('a snappy-java stream decodes with any chunking, and invalid streams are rejected', async () => {
  const blocks = ['a'.repeat(30_000), 'b', 'snow '.repeat(100)];
  const stream = buildSnappyStream(...blocks);
  for (const chunkBytes of [1, 7, stream.length]) {
    assert.equal(await decode(stream, chunkBytes), blocks.join(''));
  }
  await assert.rejects(decode(stream.subarray(0, -1), 100), /ends in the middle of a block/);
  await assert.rejects(decode(Buffer.alloc(40), 100), /does not have a snappy-java header/);
  const oversized = Buffer.concat([stream.subarray(0, 16), Buffer.from('7fffffff', 'hex')]);
  await assert.rejects(decode(oversized, 100), /block length 2147483647/);
  const badLength = Buffer.concat([
    stream.subarray(0, 16),
    Buffer.from('00000005ffffffff7f', 'hex'),
  ]);
  await assert.rejects(decode(badLength, 100), /invalid uncompressed length/);
});

test('a snapshot may end with a digest, the last zxid, both or neither', async () => {
  const fixture = new ApacheFixture();
  const file = fixture.write(create('/a')).snapshot();
  const original = fs.readFileSync(file);
  const seal = (bytes: Buffer): Buffer =>
    Buffer.concat([bytes, new JuteWriter().long(adler32(bytes)).string('/').take()]);
  const withoutDigest = original.subarray(0, -33);
  const zxid = new JuteWriter().long(3).take();
  const read = async (bytes: Buffer): Promise<[hasDigest: boolean, dumpEndZxid: number]> => {
    fs.writeFileSync(file, bytes);
    const { digest, dumpEndZxid } = await readApacheSnapshot(file, new TreeImage());
    return [digest !== null, dumpEndZxid];
  };
  assert.deepEqual(await read(original), [true, 1]);
  assert.deepEqual(await read(withoutDigest), [false, 0]);
  assert.deepEqual(await read(seal(Buffer.concat([withoutDigest, zxid]))), [false, 3]);
  assert.deepEqual(await read(seal(Buffer.concat([original, zxid]))), [true, 3]);
  for (const invalid of [
    Buffer.concat([original, zxid]),
    Buffer.concat([original, Buffer.alloc(99)]),
  ]) {
    await assert.rejects(read(invalid), ApacheSnapshotDamagedError);
  }
  // Every byte is covered by a checksum or by the fixed string after it.
  for (let offset = 0; offset < original.length; offset += 7) {
    const flipped = Buffer.from(original);
    flipped[offset] = (flipped[offset] ?? 0) ^ 1;
    await assert.rejects(read(flipped), ApacheSnapshotDamagedError, `byte ${offset}`);
    if (offset === withoutDigest.length) continue;
    await assert.rejects(read(original.subarray(0, offset)), ApacheSnapshotDamagedError);
  }
});
