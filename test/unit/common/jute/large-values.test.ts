/** Large values pass through without copies, and with the same result as if they were copied. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import zlib from 'node:zlib';
import { WriterFullError } from '../../../../node/common/jute/errors.ts';
import { encodeMessage } from '../../../../node/common/jute/quorum-packet.ts';
import { QuorumStream } from '../../../../node/common/jute/quorum-stream.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { crc32, useNativeCrc32 } from '../../../../node/core/tree/digest/crc32.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { TxnWindow } from '../../../../node/core/zab/txn-window.ts';
import { ReadBuffers } from '../../../../node/server/net/read-buffers.ts';
import {
  payloadCrc,
  setCurrentPayload,
  valueCrc,
} from '../../../../node/storage/log/journal/payload-crc.ts';
import { ClientServiceHarness, OPEN } from '../../../helpers/clients/client-bench.ts';
import { SESSION } from '../../../helpers/tree/tree-driver.ts';

const SIZES = [0, 100, 4095, 4096, 10_000, 70_000];

test('a gathering writer gives the same bytes as a copying one', () => {
  const random = new Prng(1);
  const values = SIZES.map((size) => random.bytes(size));
  const [copying, gathering] = [new JuteWriter(8), new JuteWriter(8, true)];
  const parts: Uint8Array[] = [];
  for (let step = 0; step < 300; step += 1) {
    const [first, second, isDropped] = [random.pick(values), random.pick(values), random.oneIn(4)];
    for (const writer of [copying, gathering]) {
      const start = writer.reserveInt();
      writer.sharedBuffer(first).sharedRaw(second);
      writer.patchInt(start, writer.length - start);
      if (isDropped) writer.truncate(start);
    }
    if (random.oneIn(3)) parts.push(...gathering.takeParts());
  }
  assert.ok(Buffer.concat([...parts, ...gathering.takeParts()]).equals(copying.take()));
  assert.deepEqual(
    values.filter((it) => parts.includes(it)).map(({ length }) => length),
    [4096, 10_000, 70_000],
  );
});

test("shared values count against a writer's limit", () => {
  const writer = new JuteWriter(8, true);
  writer.limit = 9000;
  writer.sharedRaw(new Uint8Array(5000));
  assert.throws(() => writer.sharedRaw(new Uint8Array(5000)), WriterFullError);
  assert.throws(() => writer.raw(new Uint8Array(5000)), WriterFullError);
});

for (const size of [4000, 4095, 4096, 100_000]) {
  test(`an unsent reply of ${size} bytes counts as backlog, and survives a write`, () => {
    const harness = new ClientServiceHarness();
    const client = harness.client();
    const [before, after] = [Buffer.alloc(size, 'a'), Buffer.alloc(size, 'b')];
    const path = '/file';
    harness.apply(SESSION, 0, {
      type: OpCode.create,
      path,
      data: before,
      acl: OPEN,
      ephemeral: false,
      parentCversion: 2,
    });
    client.send(1, { type: OpCode.getData, path, watch: false });
    harness.apply(SESSION, 0, { type: OpCode.setData, path, data: after, version: 1 });
    client.send(2, { type: OpCode.getData, path, watch: false });
    assert.ok(client.connection.outboundBytes > 2 * size);
    client.connection.flush();
    for (const data of [before, after]) assert.ok(client.socket.parser.next()?.includes(data));
  });
}

test('packets with large data and long ids are parsed wherever the chunks end', () => {
  const random = new Prng(2);
  const writer = new JuteWriter();
  const sent = Array.from({ length: 300 }, (_, cxid): ZabMessage => {
    const ids = Array(random.below(3)).fill({
      scheme: 'digest',
      id: 'x'.repeat(random.below(400)),
    });
    const body = Buffer.from(random.bytes(random.pick(SIZES)));
    return { type: 'request', session: SESSION, cxid, opCode: OpCode.setData, body, ids };
  });
  for (const message of sent) encodeMessage(writer, message);
  const stream = new QuorumStream({
    from: 'learner',
    packetBytesMax: 1e5,
    newImage: () => assert.fail(),
  });
  const received: ZabMessage[] = [];
  for (let rest = writer.take(); rest.length > 0; ) {
    const length = 1 + random.below(random.pick([10, 1000, 1000, 65_536]));
    stream.push(rest.subarray(0, length));
    rest = rest.subarray(length);
    for (let message = stream.next(); message !== null; message = stream.next())
      received.push(message);
  }
  assert.deepEqual(received, sent);
});

test('the announced length of a packet allocates nothing', (t) => {
  const stream = new QuorumStream({
    from: 'leader',
    packetBytesMax: 2e6,
    newImage: () => assert.fail(),
  });
  stream.push(new JuteWriter().int(2).long(1).int(1e6).take());
  assert.equal(stream.next(), null);
  const allocate = t.mock.method(Buffer, 'allocUnsafe');
  stream.push(Buffer.alloc(10));
  assert.deepEqual(
    allocate.mock.calls.map((call) => call.arguments[0]),
    [1024],
  );
});

test('the history window keeps its transactions while it reuses blocks', () => {
  const random = new Prng(3);
  const window = new TxnWindow();
  const entries = [];
  for (let zxid = 1; zxid < 300; zxid += 1) {
    const txn = new Uint8Array(random.pick([...SIZES, 75_000, 200_000])).fill(zxid);
    entries.push({ zxid, txn });
    window.push(zxid, txn);
    if (!random.oneIn(5)) continue;
    window.trim({ entriesMax: 8, bytesMax: 1e7 });
    assert.deepEqual(window.entriesAfter(0), entries.slice(-8));
  }
});

test("zlib's CRC continues from any state like the core's own", (t) => {
  const random = new Prng(4);
  const inputs = SIZES.map((size) => [random.next() | 0, random.bytes(size)] as const);
  useNativeCrc32(null);
  const expected = inputs.map((input) => crc32(...input));
  const native = t.mock.fn(zlib.crc32);
  useNativeCrc32(native);
  t.after(() => useNativeCrc32(null));
  assert.deepEqual(
    inputs.map((input) => crc32(...input)),
    expected,
  );
  assert.equal(native.mock.callCount(), 4);
});

test("a value's CRC is derived from its transaction's, without reading the value", (t) => {
  const random = new Prng(5);
  t.after(() => setCurrentPayload(null));
  for (let round = 0; round < 50; round += 1) {
    const memory = random.bytes(9000 + random.below(70_000));
    const payload = memory.subarray(8, -8);
    const value = payload.subarray(random.below(200), payload.length - random.below(50));
    const seed = random.next() >>> 0;
    const expected = zlib.crc32(value, seed);
    setCurrentPayload(payload);
    assert.equal(valueCrc(value, seed), expected);
    assert.equal(payloadCrc(payload, seed), zlib.crc32(payload, seed));
    const elsewhere = new Uint8Array(memory.length).subarray(8, -8);
    for (const other of [memory.subarray(7, -8), memory.subarray(8, -7), elsewhere])
      assert.equal(valueCrc(other, seed), zlib.crc32(other, seed));
    value.fill(0);
    assert.equal(valueCrc(value, seed), expected);
  }
});

test('a proposal is copied only if it spans two read buffers', () => {
  const random = new Prng(6);
  const writer = new JuteWriter();
  const sent = Array.from({ length: 200 }, () => Buffer.from(random.bytes(random.pick(SIZES))));
  for (const txn of sent) encodeMessage(writer, { type: 'proposal', zxid: 1, txn });
  const stream = new QuorumStream({ from: 'leader', packetBytesMax: 1e5, newImage: assert.fail });
  const buffers = new ReadBuffers();
  const used = new Set<ArrayBufferLike>();
  const received: Uint8Array[] = [];
  for (let rest = writer.take(); rest.length > 0; ) {
    const length = rest.copy(buffers.next(), 0, 0, 1 + random.below(random.pick([10, 90_000])));
    used.add(buffers.next().buffer);
    stream.push(buffers.take(length));
    rest = rest.subarray(length);
    for (let it = stream.next(); it?.type === 'proposal'; it = stream.next()) received.push(it.txn);
  }
  assert.deepEqual(received, sent);
  assert.ok(received.filter(({ buffer }) => !used.has(buffer)).length < used.size);
});

test('read buffers grow to a limit under load, and shrink afterwards', () => {
  const buffers = new ReadBuffers();
  const sizeAfterReads = (count: number, bytes: number): number => {
    for (let i = 0; i < count; i += 1) buffers.take(Math.min(bytes, buffers.next().length));
    return buffers.next().buffer.byteLength / 1024;
  };
  assert.deepEqual([sizeAfterReads(10, 1e9), sizeAfterReads(1000, 1000)], [512, 8]);
});
