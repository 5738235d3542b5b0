/** Quorum ports on real sockets: ordering, snapshot streaming, limits and behavior after close. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { encodeMessage } from '../../../node/common/jute/quorum-packet.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { InvariantError } from '../../../node/core/invariant.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../node/core/session-id.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { QuorumPort, type QuorumPortOptions } from '../../../node/server/net/peer/quorum-port.ts';
import type { NetAddress } from '../../../node/server/net/sockets.ts';
import {
  createSnapshotSource,
  FROM_LEADER,
  FROM_LEARNER,
  RecordingImage,
  SESSIONS,
  TREE,
  znode,
} from '../../helpers/net/quorum-samples.ts';
import { RawServer, RawSocket } from '../../helpers/net/raw-sockets.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

class Peer {
  readonly events: string[] = [];
  readonly messages: ZabMessage[] = [];
  readonly log = new RecordingLog();
  readonly peers = new Map<number, NetAddress>();
  readonly port: QuorumPort;
  /** The newest link that was accepted or came up. */
  link = 0;
  /** The number of `onActive` calls. */
  activity = 0;
  onMessage: (link: number, message: ZabMessage) => void = () => undefined;

  constructor(overrides: Partial<QuorumPortOptions> = {}) {
    this.port = new QuorumPort({
      sid: 1,
      listenHost: '127.0.0.1',
      listenPort: 0,
      peers: this.peers,
      cnxTimeoutMs: 2000,
      packetBytesMax: 1024 * 1024,
      outboundBytesMax: 64 * 1024 * 1024,
      learnersMax: 16,
      newImage: () => new RecordingImage(),
      handlers: {
        onAccept: (link) => {
          this.link = link;
          this.events.push('accept');
        },
        onUp: (link) => {
          this.link = link;
          this.events.push('up');
        },
        onMessage: (link, message) => {
          this.messages.push(...((message.type === 'request' && message.batch) || [message]));
          this.onMessage(link, message);
        },
        onActive: () => {
          this.activity += 1;
        },
        onDown: (_, reason) => this.events.push(`down: ${reason}`),
      },
      log: this.log,
      ...overrides,
    });
    cleanups.push(() => this.port.closeAll());
  }
}

/** An accepting leader and a learner connected to it. */
async function connectPair(
  overrides: Partial<QuorumPortOptions> = {},
  learnerOverrides: Partial<QuorumPortOptions> = {},
): Promise<[Peer, Peer]> {
  const [leader, learner] = [new Peer(overrides), new Peer(learnerOverrides)];
  await leader.port.start();
  leader.port.accepting = true;
  learner.peers.set(1, { host: '127.0.0.1', port: leader.port.port });
  learner.port.dial(1);
  await eventually('both ends to be connected', () => leader.link > 0 && learner.link > 0);
  return [leader, learner];
}

function encode(message: ZabMessage): Buffer {
  return encodeMessage(new JuteWriter(), message).take();
}

test('every message arrives, in order, both ways', async () => {
  const [leader, learner] = await connectPair();
  for (const message of FROM_LEADER) leader.port.send(leader.link, message);
  for (const message of FROM_LEARNER) learner.port.send(learner.link, message);
  await eventually(
    'all messages at the learner',
    () => learner.messages.length === FROM_LEADER.length,
  );
  await eventually(
    'all messages at the leader',
    () => leader.messages.length === FROM_LEARNER.length,
  );
  assert.deepEqual(learner.messages, FROM_LEADER);
  assert.deepEqual(leader.messages, FROM_LEARNER);
  assert.deepEqual(leader.events, ['accept']);
  assert.deepEqual(learner.events, ['up']);
});

test('an oversized transaction from an old journal reaches a learner', async () => {
  const bounds = { packetBytesMax: 1024, journaledBytesMax: 4_000_000, outboundBytesMax: 100_000 };
  const [leader, learner] = await connectPair(bounds, bounds);
  const txn = Buffer.alloc(3_000_000, 7);
  leader.port.send(leader.link, { type: 'proposal', zxid: 1, txn });
  leader.port.send(leader.link, { type: 'commit', zxid: 1 });
  await eventually('both messages', () => learner.messages.length === 2);
  assert.deepEqual(learner.messages[0], { type: 'proposal', zxid: 1, txn });
  // A learner's packets are still limited to the request size.
  const request = { session: NO_SESSION, cxid: 1, opCode: OpCode.setData, ids: [] };
  learner.port.send(learner.link, { ...request, type: 'request', body: Buffer.alloc(2000) });
  await eventually('the link to close', () => leader.events.length === 2);
  assert.match(leader.events[1] ?? '', /QuorumPacket of \d+ bytes or more, 1024 allowed/);
});

test('messages of one event-loop iteration are sent in one write', async () => {
  const leader = new Peer();
  await leader.port.start();
  leader.port.accepting = true;
  const raw = await RawSocket.connect(leader.port.port);
  await eventually('the connection to be accepted', () => leader.link > 0);
  let chunks = 0;
  raw.socket.on('data', () => {
    chunks += 1;
  });
  for (let i = 0; i < 100; i += 1) leader.port.send(leader.link, { type: 'commit', zxid: i });
  await eventually('all messages', () => raw.received.length === 100 * 20);
  assert.equal(chunks, 1);
});

test('messages sent before a dial completes are delivered', async () => {
  const [leader, learner] = [new Peer(), new Peer()];
  await leader.port.start();
  leader.port.accepting = true;
  learner.peers.set(1, { host: '127.0.0.1', port: leader.port.port });
  learner.port.send(learner.port.dial(1), { type: 'ack', zxid: 3 });
  await eventually('the ack', () => leader.messages.length === 1);
});

test('a snapshot is streamed, and messages sent in the meantime follow it', async () => {
  const [leader, learner] = await connectPair();
  const zxid = makeZxid(3, 9);
  const nodes = [...TREE, ...Array.from({ length: 20_000 }, (_, i) => znode(`/a/n${i}`))];
  const source = createSnapshotSource(nodes, zxid);
  leader.port.send(leader.link, { type: 'commit', zxid: 1 });
  leader.port.sendSnapshot(leader.link, zxid, source);
  for (let i = 2; i < 50; i += 1) leader.port.send(leader.link, { type: 'commit', zxid: i });
  await eventually('the snapshot and all messages', () => learner.messages.length === 50);
  const [first, snap, ...rest] = learner.messages;
  assert.deepEqual(first, { type: 'commit', zxid: 1 });
  assert.ok(snap?.type === 'snap' && snap.image instanceof RecordingImage);
  assert.equal(snap.zxid, zxid);
  assert.equal(snap.image.zxid, zxid);
  assert.deepEqual(snap.image.sessions, SESSIONS);
  assert.deepEqual(snap.image.nodes, nodes);
  assert.deepEqual(
    rest,
    Array.from({ length: 48 }, (_, i) => ({ type: 'commit', zxid: i + 2 })),
  );
  assert.equal(source.closed, 1);
  // No messages flow during the transfer, so both sides need another sign of liveness.
  assert.ok(leader.activity > 5, `${leader.activity} on the leader`);
  assert.ok(learner.activity > 5, `${learner.activity} on the learner`);
});

test('a snapshot is read only as fast as the learner consumes it', async () => {
  const leader = new Peer();
  await leader.port.start();
  leader.port.accepting = true;
  const raw = await RawSocket.connect(leader.port.port);
  raw.socket.pause();
  await eventually('the connection to be accepted', () => leader.link > 0);
  let readCount = 0;
  const data = new Uint8Array(1000);
  const source = {
    ...createSnapshotSource([], 1),
    acls: [znode('/').acl],
    next: (limit: number) => {
      readCount += limit;
      return Array.from({ length: limit }, (_, i) => znode(`/n${readCount + i}`, { data }));
    },
  };
  leader.port.sendSnapshot(leader.link, 1, source);
  let before = -1;
  await eventually('the sender to pause', () => {
    const isStalled = readCount === before;
    before = readCount;
    return isStalled;
  });
  assert.ok(readCount < 100_000, `${readCount} znodes were read`);
  raw.socket.destroy();
  await eventually('the link to go down', () => leader.events.length === 2);
  assert.equal(source.closed, 1);
});

test('the snapshot source is closed when its link is closed or unknown', async () => {
  const [leader] = await connectPair();
  const nodes = Array.from({ length: 20_000 }, (_, i) => znode(i === 0 ? '/' : `/n${i}`));
  const activeSource = createSnapshotSource(nodes, 1);
  leader.port.sendSnapshot(leader.link, 1, activeSource);
  leader.port.close(leader.link);
  assert.equal(activeSource.closed, 1);
  const lateSource = createSnapshotSource(nodes, 1);
  leader.port.sendSnapshot(leader.link, 1, lateSource);
  assert.equal(lateSource.closed, 1);
});

test('a SNAP without a tree, or two snapshots at a time, violate an invariant', async () => {
  const [leader] = await connectPair();
  const snap: ZabMessage = { type: 'snap', zxid: 1, image: null };
  assert.throws(() => leader.port.send(leader.link, snap), InvariantError);
  const nodes = Array.from({ length: 20_000 }, (_, i) => znode(i === 0 ? '/' : `/n${i}`));
  leader.port.sendSnapshot(leader.link, 1, createSnapshotSource(nodes, 1));
  const second = createSnapshotSource(nodes, 1);
  assert.throws(() => leader.port.sendSnapshot(leader.link, 1, second), InvariantError);
});

test('a port that stops accepting refuses new learners and keeps existing ones', async () => {
  const [leader, learner] = await connectPair();
  leader.port.accepting = false;
  const raw = await RawSocket.connect(leader.port.port);
  await raw.awaitClosed();
  learner.port.send(learner.link, { type: 'ack', zxid: 5 });
  await eventually('a message on the existing link', () => leader.messages.length === 1);
  assert.deepEqual(leader.events, ['accept']);
});

test('closing a connection that has not identified itself is logged once per burst', async () => {
  const leader = new Peer();
  await leader.port.start();
  leader.port.accepting = true;
  for (let i = 1; i <= 3; i += 1) {
    const raw = await RawSocket.connect(leader.port.port);
    await eventually('the connection to be accepted', () => leader.events.length === i);
    leader.port.close(leader.link, 'it was silent for 12 ms');
    await raw.awaitClosed();
  }
  const pattern =
    /warn: closed the link from 127.0.0.1:\d+, which has not identified.*silent for 12 ms/;
  assert.equal(leader.log.count(pattern), 1);
});

test('the number of learners is limited', async () => {
  const [leader] = await connectPair({ learnersMax: 1 });
  const raw = await RawSocket.connect(leader.port.port);
  await raw.awaitClosed();
  assert.equal(leader.log.count(/warn: refused a learner from 127.0.0.1:\d+: 1 are connected/), 1);
  leader.port.close(leader.link);
  await RawSocket.connect(leader.port.port).then((retry) =>
    cleanups.push(() => retry.socket.destroy()),
  );
  await eventually('a slot to become free', () => leader.events.length === 2);
});

test('nothing is delivered after close, even from the same chunk', async () => {
  const leader = new Peer();
  await leader.port.start();
  leader.port.accepting = true;
  leader.onMessage = (link) => leader.port.close(link);
  const raw = await RawSocket.connect(leader.port.port);
  raw.write(Buffer.concat(FROM_LEARNER.map(encode)));
  await raw.awaitClosed();
  assert.deepEqual(leader.messages, [FROM_LEARNER[0]]);
  assert.deepEqual(leader.events, ['accept']);
});

test('link numbers are not reused', async () => {
  const [leader, learner] = await connectPair();
  const first = learner.link;
  learner.port.close(first);
  const second = learner.port.dial(1);
  assert.notEqual(second, first);
  await eventually('the second link to come up', () => learner.link === second);
  learner.port.send(first, { type: 'ack', zxid: 1 });
  learner.port.send(second, { type: 'ack', zxid: 2 });
  await eventually('one ack', () => leader.messages.length > 0);
  assert.deepEqual(leader.messages, [{ type: 'ack', zxid: 2 }]);
});

for (const [what, bytes, reason] of [
  ['garbage', Buffer.alloc(64, 0xff), /malformed stream/],
  ['a packet of the other side', encode({ type: 'upToDate' }), /a learner does not send/],
  ['an oversized packet', Buffer.from(`${'00'.repeat(12)}7fffffff`, 'hex'), /QuorumPacket of/],
] as const) {
  test(`${what} closes the link with a reason`, async () => {
    const leader = new Peer();
    await leader.port.start();
    leader.port.accepting = true;
    const raw = await RawSocket.connect(leader.port.port);
    raw.write(bytes);
    await raw.awaitClosed();
    await eventually('the link to go down', () => leader.events.length === 2);
    assert.match(leader.events[1] ?? '', reason);
    assert.deepEqual(leader.messages, []);
  });
}

test('a stream that ends in the middle of a packet counts as a normal disconnect', async () => {
  const leader = new Peer();
  await leader.port.start();
  leader.port.accepting = true;
  const raw = await RawSocket.connect(leader.port.port);
  raw.socket.end(encode({ type: 'ack', zxid: 1 }).subarray(0, 19));
  await eventually('the link to go down', () => leader.events.length === 2);
  assert.deepEqual(leader.events, ['accept', 'down: the peer closed the connection']);
  assert.deepEqual(leader.messages, []);
});

test('a snapshot that the sink rejects closes the link', async () => {
  class RejectingImage extends RecordingImage {
    override addNode(): void {
      throw new Error('bad tree image: no');
    }
  }
  const leader = new Peer();
  const learner = new Peer({ newImage: () => new RejectingImage() });
  await leader.port.start();
  leader.port.accepting = true;
  learner.peers.set(1, { host: '127.0.0.1', port: leader.port.port });
  learner.port.dial(1);
  await eventually('both ends to be connected', () => leader.link > 0 && learner.link > 0);
  leader.port.sendSnapshot(leader.link, 1, createSnapshotSource(TREE, 1));
  await eventually('the link to go down', () => learner.events.length === 2);
  assert.equal(learner.events[1], 'down: malformed stream: bad tree image: no');
});

test('a learner that does not read is disconnected', async () => {
  const leader = new Peer({ outboundBytesMax: 4 * 1024 * 1024 });
  await leader.port.start();
  leader.port.accepting = true;
  const raw = await RawSocket.connect(leader.port.port);
  raw.socket.pause();
  await eventually('the connection to be accepted', () => leader.link > 0);
  const txn = Buffer.alloc(256 * 1024);
  await eventually('the connection to close', () => {
    for (let i = 0; i < 8; i += 1)
      leader.port.send(leader.link, { type: 'proposal', zxid: 1, txn });
    return leader.events.length === 2;
  });
  assert.match(leader.events[1] ?? '', /more than 4194304 bytes are unread/);
  raw.socket.destroy();
});

test('a failed dial reports the reason', async () => {
  const learner = new Peer();
  learner.port.dial(7);
  await eventually('the dial without an address to fail', () => learner.events.length === 1);
  assert.equal(learner.events[0], 'down: there is no quorum address for server 7');
  const offline = await RawServer.listen();
  learner.peers.set(1, { host: '127.0.0.1', port: offline.port });
  await offline.close();
  learner.port.dial(1);
  await eventually('the dial to a closed port to fail', () => learner.events.length === 2);
  assert.match(learner.events[1] ?? '', /ECONNREFUSED/);
});

test('a dial times out at its deadline', async () => {
  const timers = new ManualTimers();
  const learner = new Peer({ timers });
  const server = await RawServer.listen();
  cleanups.push(() => server.close());
  learner.peers.set(1, { host: '127.0.0.1', port: server.port });
  learner.port.dial(1);
  // Same event-loop iteration, so the connect event cannot have arrived yet.
  timers.advance(2000);
  await eventually('the connection to close', () => learner.events.length === 1);
  assert.match(learner.events[0] ?? '', /down: no response from 127.0.0.1:\d+ within 2000 ms/);
  learner.port.dial(1);
  await eventually('the next link to come up', () => learner.events.length === 2);
  assert.equal(timers.pendingCount, 0, 'the deadline is canceled after the dial');
});

test('the error names a port that is in use', async () => {
  const leader = new Peer();
  await leader.port.start();
  const second = new Peer({ listenPort: leader.port.port });
  await assert.rejects(second.port.start(), /quorum port \d+ on 127.0.0.1 is in use.*server.1/);
});

test('closeAll closes every link without further events', async () => {
  const [leader, learner] = await connectPair();
  leader.port.send(leader.link, { type: 'commit', zxid: 1 });
  await leader.port.closeAll();
  await eventually('the learner to detect the disconnect', () => learner.events.length === 2);
  assert.deepEqual(learner.messages, []);
  assert.deepEqual(leader.events, ['accept']);
});
