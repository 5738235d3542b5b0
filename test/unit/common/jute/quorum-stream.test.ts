/** The unframed quorum stream, with arbitrary chunking, embedded snapshots and invalid input. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import { encodeMessage } from '../../../../node/common/jute/quorum-packet.ts';
import { QuorumStream } from '../../../../node/common/jute/quorum-stream.ts';
import { snapshotChunks } from '../../../../node/common/jute/snapshot-stream.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { checkAcl } from '../../../../node/core/tree/acl/access.ts';
import { Perms } from '../../../../node/core/tree/acl/acl.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import {
  createSnapshotSource,
  FROM_LEADER,
  FROM_LEARNER,
  READ_ACL,
  RecordingImage,
  SESSIONS,
  TREE,
  znode,
} from '../../../helpers/net/quorum-samples.ts';
import { cpuTimeMs } from '../../../helpers/system/cpu-time.ts';

const ZXID = makeZxid(2, 5);
const PACKET_BYTES_MAX = 4096;

function createStream(from: 'leader' | 'learner' = 'leader'): QuorumStream {
  const newImage = () => new RecordingImage();
  return new QuorumStream({ from, packetBytesMax: PACKET_BYTES_MAX, newImage });
}

function encode(messages: readonly ZabMessage[]): Buffer {
  const writer = new JuteWriter();
  for (const message of messages) encodeMessage(writer, message);
  return writer.take();
}

function snapshotBytes(nodes = TREE, chunkBytes = 100): Buffer {
  const snap = encode([{ type: 'snap', zxid: ZXID, image: null }]);
  return Buffer.concat([snap, ...snapshotChunks(createSnapshotSource(nodes, ZXID), chunkBytes)]);
}

/** Pushes each chunk and collects the resulting messages. */
function parseMessages(chunks: Iterable<Buffer>, parser = createStream()): ZabMessage[] {
  const messages: ZabMessage[] = [];
  for (const chunk of chunks) {
    parser.push(chunk);
    for (let next = parser.next(); next !== null; next = parser.next()) messages.push(next);
  }
  return messages;
}

function* singleByteChunks(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += 1) yield bytes.subarray(at, at + 1);
}

/** A snapshot with messages before and after it. */
const SNAPSHOT_STREAM = Buffer.concat([
  encode(FROM_LEADER.slice(0, 3)),
  snapshotBytes(),
  encode(FROM_LEADER.slice(3)),
]);

function assertSnapshotStream(messages: readonly ZabMessage[]): void {
  const snap = messages[3];
  assert.ok(snap?.type === 'snap');
  assert.equal(snap.zxid, ZXID);
  assert.ok(snap.image instanceof RecordingImage);
  assert.equal(snap.image.zxid, ZXID);
  assert.deepEqual(snap.image.sessions, SESSIONS);
  assert.deepEqual(snap.image.nodes, TREE);
  assert.deepEqual([...messages.slice(0, 3), ...messages.slice(4)], FROM_LEADER);
}

test('a stream parses in one piece, byte by byte, and split in two at any offset', () => {
  assertSnapshotStream(parseMessages([SNAPSHOT_STREAM]));
  assertSnapshotStream(parseMessages(singleByteChunks(SNAPSHOT_STREAM)));
  for (let at = 0; at <= SNAPSHOT_STREAM.length; at += 1) {
    assertSnapshotStream(
      parseMessages([SNAPSHOT_STREAM.subarray(0, at), SNAPSHOT_STREAM.subarray(at)]),
    );
  }
});

test('a stream parses with random chunk boundaries', () => {
  const prng = new Prng(3);
  for (let round = 0; round < 300; round += 1) {
    const chunks: Buffer[] = [];
    for (let at = 0; at < SNAPSHOT_STREAM.length; ) {
      const end = at + 1 + prng.below(200);
      chunks.push(SNAPSHOT_STREAM.subarray(at, end));
      at = end;
    }
    assertSnapshotStream(parseMessages(chunks));
  }
});

test("a learner's stream parses byte by byte", () => {
  const parser = createStream('learner');
  assert.deepEqual(parseMessages(singleByteChunks(encode(FROM_LEARNER)), parser), FROM_LEARNER);
  assert.equal(parser.buffered, 0);
});

test('later input does not overwrite earlier messages', () => {
  const proposals = Array.from({ length: 50 }, (_, i): ZabMessage => {
    return { type: 'proposal', zxid: makeZxid(1, i + 1), txn: Buffer.alloc(40, i) };
  });
  const bytes = encode(proposals);
  const chunks = Array.from({ length: Math.ceil(bytes.length / 33) }, (_, i) =>
    bytes.subarray(i * 33, (i + 1) * 33),
  );
  assert.deepEqual(parseMessages(chunks), proposals);
});

test('null and empty data stay distinct, and equal ACLs are shared', () => {
  const [snap] = parseMessages([snapshotBytes()]);
  assert.ok(snap?.type === 'snap' && snap.image instanceof RecordingImage);
  const [root, zookeeper, a, , b] = snap.image.nodes;
  assert.equal(root?.data, null);
  assert.equal(zookeeper?.data?.length, 0);
  assert.deepEqual(a?.acl, READ_ACL);
  assert.equal(a?.acl, b?.acl);
});

test('a znode holds no more memory than its data', () => {
  const [snap] = parseMessages([snapshotBytes()]);
  assert.ok(snap?.type === 'snap' && snap.image instanceof RecordingImage);
  for (const { data } of snap.image.nodes) assert.equal(data?.buffer.byteLength, data?.byteLength);
});

test('an ACL that is missing from the map denies all access', () => {
  const nodes = [znode('/'), znode('/a', { acl: READ_ACL })];
  const bytes = snapshotBytes(nodes);
  // The only id in the map is 1; the znode's reference to it becomes 2.
  const at = bytes.lastIndexOf(Buffer.from('data of /a')) + 'data of /a'.length;
  assert.equal(bytes.readInt32BE(at + 4), 1);
  bytes.writeInt32BE(2, at + 4);
  const [snap] = parseMessages([bytes]);
  assert.ok(snap?.type === 'snap' && snap.image instanceof RecordingImage);
  assert.equal(checkAcl(snap.image.nodes[1]?.acl ?? [], Perms.all, []), false);
});

test('the tree is passed to the sink while it arrives', () => {
  const image = new RecordingImage();
  const parser = new QuorumStream({
    from: 'leader',
    packetBytesMax: PACKET_BYTES_MAX,
    newImage: () => image,
  });
  const nodes = [znode('/'), ...Array.from({ length: 1000 }, (_, i) => znode(`/n${i}`))];
  const bytes = snapshotBytes(nodes);
  parser.push(bytes.subarray(0, bytes.length / 2));
  assert.equal(parser.next(), null);
  assert.ok(parser.isInSnapshot);
  assert.ok(image.nodes.length > 400, `${image.nodes.length}`);
  assert.ok(parser.buffered < 200);
});

test('an oversized packet is rejected as soon as its length is known', () => {
  const large: ZabMessage = { type: 'proposal', zxid: 1, txn: Buffer.alloc(PACKET_BYTES_MAX) };
  assert.throws(
    () => parseMessages([encode([large]).subarray(0, 16)]),
    /QuorumPacket of 4112 bytes/,
  );
  const ids = Buffer.alloc(20 + PACKET_BYTES_MAX);
  ids.writeInt32BE(3, 0);
  ids.writeInt32BE(-1, 12);
  ids.writeInt32BE(0x7fffffff, 16);
  assert.throws(() => parseMessages(singleByteChunks(ids)), /QuorumPacket of/);
});

test('negative lengths are refused', () => {
  const bytes = encode([{ type: 'commit', zxid: 1 }]);
  for (const at of [12, 16]) {
    const bad = Buffer.from(bytes);
    bad.writeInt32BE(-2, at);
    assert.throws(() => parseMessages([bad]), JuteError);
  }
});

test('a failed stream cannot be read again', () => {
  const parser = createStream();
  parser.push(Buffer.alloc(64, 0xff));
  assert.throws(() => parser.next(), JuteError);
  assert.throws(() => parser.next(), /not read again/);
});

test('a snapshot with a bad signature, no root or invalid paths is rejected', () => {
  const bytes = snapshotBytes();
  const badSignature = Buffer.from(bytes);
  badSignature.write('BenWasGone', badSignature.length - 10);
  assert.throws(() => parseMessages([badSignature]), /BenWasGone/);
  assert.throws(() => parseMessages([snapshotBytes([])]), /no root/);
  assert.throws(() => parseMessages([snapshotBytes([znode('/a')])]), /path "\/a"/);
  assert.throws(() => parseMessages([snapshotBytes([znode('/'), znode('a')])]), /path "a"/);
  assert.throws(() => parseMessages([snapshotBytes([znode('/'), znode('/a/')])]), /path "\/a\/"/);
});

test('an error from the image propagates out of the stream', () => {
  class FailingImage extends RecordingImage {
    override addNode(): void {
      throw new Error('no more room');
    }
  }
  const newImage = () => new FailingImage();
  const parser = new QuorumStream({ from: 'leader', packetBytesMax: PACKET_BYTES_MAX, newImage });
  parser.push(snapshotBytes());
  assert.throws(() => parser.next(), /no more room/);
});

test('corrupted bytes cause at most a JuteError', () => {
  const prng = new Prng(1);
  for (let round = 0; round < 3000; round += 1) {
    const bytes = Buffer.from(SNAPSHOT_STREAM);
    for (let corruptions = 1 + prng.below(4); corruptions > 0; corruptions -= 1) {
      bytes[prng.below(bytes.length)] = prng.below(256);
    }
    try {
      parseMessages([bytes]);
    } catch (error) {
      assert.ok(error instanceof JuteError, String(error));
    }
  }
});

test('a large packet in single bytes takes linear time', () => {
  const length = 300_000;
  const message: ZabMessage = { type: 'proposal', zxid: 1, txn: Buffer.alloc(length) };
  const newImage = () => new RecordingImage();
  const parser = new QuorumStream({ from: 'leader', packetBytesMax: 2 * length, newImage });
  const startedMs = cpuTimeMs();
  assert.deepEqual(parseMessages(singleByteChunks(encode([message])), parser), [message]);
  // Quadratic copying takes minutes here, linear a fraction of a second.
  assert.ok(cpuTimeMs() - startedMs < 5000);
});

test('the snapshot source is closed on completion and on abort', () => {
  const completedSource = createSnapshotSource(TREE, ZXID);
  for (const chunk of snapshotChunks(completedSource)) assert.ok(chunk.length > 0);
  assert.equal(completedSource.closed, 1);
  const abortedSource = createSnapshotSource(TREE, ZXID);
  const chunks = snapshotChunks(abortedSource, 10);
  chunks.next();
  chunks.return();
  assert.equal(abortedSource.closed, 1);
});
