/** Election ports on real sockets: dial direction, resending and refused connections. */

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { encodeInitialMessage } from '../../../node/common/jute/initial-message.ts';
import { decodeNotification, encodeNotification } from '../../../node/common/jute/notification.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import type { Timers } from '../../../node/core/clock.ts';
import { type Notification, PeerState } from '../../../node/core/zab/election/vote.ts';
import { ElectionPort } from '../../../node/server/net/peer/election-port.ts';
import type { NetAddress } from '../../../node/server/net/sockets.ts';
import { framed, RawServer, RawSocket } from '../../helpers/net/raw-sockets.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually, runIterations } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function vote(round: number): Notification {
  return {
    state: PeerState.looking,
    leader: 1,
    zxid: 7,
    peerEpoch: 1,
    electionEpoch: round,
    version: 2,
    config: '',
  };
}

/** A port that records its handler calls. */
class Peer {
  readonly received: [number, number][] = [];
  readonly events: string[] = [];
  readonly log = new RecordingLog();
  readonly peers = new Map<number, NetAddress>();
  readonly port: ElectionPort;

  constructor(sid: number, timers: Timers = systemTimers, listenPort = 0) {
    this.port = new ElectionPort({
      sid,
      listenHost: '127.0.0.1',
      listenPort,
      electionAddress: `127.0.0.1:${listenPort}`,
      peers: this.peers,
      cnxTimeoutMs: 2000,
      handlers: {
        onNotification: (from, { electionEpoch }) => this.received.push([from, electionEpoch]),
        onLinkUp: (peer) => this.events.push(`up ${peer}`),
        onLinkDown: (peer) => this.events.push(`down ${peer}`),
      },
      log: this.log,
      timers,
    });
    cleanups.push(() => this.port.close());
  }

  addPeer(sid: number, port: number): void {
    this.peers.set(sid, { host: '127.0.0.1', port });
  }

  hasReceived(from: number, round: number): boolean {
    return this.received.some(([sid, epoch]) => sid === from && epoch === round);
  }
}

async function startPair(): Promise<[Peer, Peer]> {
  const [one, two] = [new Peer(1), new Peer(2)];
  await one.port.start();
  await two.port.start();
  one.addPeer(2, two.port.port);
  two.addPeer(1, one.port.port);
  return [one, two];
}

/** A peer with sid 2, whose neighbors 1 and 3 are raw sockets of the test. */
async function startSinglePeer(timers: Timers = systemTimers): Promise<[Peer, RawServer]> {
  const neighbor = await RawServer.listen();
  cleanups.push(() => neighbor.close());
  const peer = new Peer(2, timers);
  await peer.port.start();
  peer.addPeer(1, neighbor.port);
  peer.addPeer(3, neighbor.port);
  return [peer, neighbor];
}

const initialMessage = (sid: number) => encodeInitialMessage(sid, '127.0.0.1:1');

test('the larger sid dials, and votes flow both ways over one connection', async () => {
  const [one, two] = await startPair();
  two.port.send(1, vote(2));
  await eventually('a vote from 2 at 1', () => one.hasReceived(2, 2));
  one.port.send(2, vote(1));
  await eventually('a vote from 1 at 2', () => two.hasReceived(1, 1));
  assert.deepEqual(one.events, ['up 2']);
  assert.deepEqual(two.events, ['up 1']);
});

test('the smaller sid requests a callback, and its vote arrives', async () => {
  const [one, two] = await startPair();
  one.port.send(2, vote(1));
  await eventually('a vote from 1 at 2', () => two.hasReceived(1, 1));
  assert.ok(one.port.isUp(2) && two.port.isUp(1));
  assert.deepEqual(one.events, ['up 2']);
});

test('simultaneous dials settle on one connection', async () => {
  for (let round = 0; round < 20; round += 1) {
    const [one, two] = await startPair();
    one.port.send(2, vote(1));
    two.port.send(1, vote(2));
    await eventually('both votes', () => one.hasReceived(2, 2) && two.hasReceived(1, 1));
    await eventually('both ends to be connected', () => one.port.isUp(2) && two.port.isUp(1));
    await one.port.close();
    await two.port.close();
  }
});

test('the smaller sid sends its initial message and disconnects', async () => {
  const [peer, neighbor] = await startSinglePeer();
  peer.port.send(3, vote(1));
  await eventually('the complete callback request', () => neighbor.accepted[0]?.isEnded === true);
  assert.equal(neighbor.accepted[0]?.received.readBigInt64BE(8), 2n);
  assert.ok(!peer.port.isUp(3));
  const three = await RawSocket.connect(peer.port.port);
  three.write(initialMessage(3));
  const expected = framed(encodeNotification(vote(1)));
  await eventually('the vote', () => three.received.equals(expected));
  three.write(framed(encodeNotification(vote(9))));
  await eventually('the response', () => peer.hasReceived(3, 9));
});

test('a smaller sid that dials is dialed back, even if it appeared connected', async () => {
  const [peer, neighbor] = await startSinglePeer();
  peer.port.send(1, vote(1));
  await eventually('the first dial', () => (neighbor.accepted[0]?.received.length ?? 0) > 40);
  const request = await RawSocket.connect(peer.port.port);
  request.write(initialMessage(1));
  await request.awaitClosed();
  await neighbor.accepted[0]?.awaitClosed('the old connection to be closed');
  await eventually('the second dial', () => (neighbor.accepted[1]?.received.length ?? 0) > 40);
  const second = neighbor.accepted[1];
  assert.ok(second);
  const start = second.received.readInt32BE(16) + 20;
  // The last vote is sent again.
  assert.equal(decodeNotification(second.received.subarray(start + 4)).electionEpoch, 1);
  assert.deepEqual(peer.events, ['up 1', 'down 1', 'up 1']);
});

test('when the smaller sid redials, its old connection is closed immediately', async () => {
  const [peer, neighbor] = await startSinglePeer();
  peer.port.send(1, vote(1));
  await eventually('the link to come up', () => peer.port.isUp(1));
  const offline = await RawServer.listen();
  peer.addPeer(1, offline.port);
  await offline.close();
  const request = await RawSocket.connect(peer.port.port);
  request.write(initialMessage(1));
  await neighbor.accepted[0]?.awaitClosed('the old connection to be closed');
  await eventually('the callback to fail', () => peer.log.count(/cannot reach server 1/) === 1);
  assert.ok(!peer.port.isUp(1));
});

test('a newer connection from the larger sid replaces the older one', async () => {
  const [peer] = await startSinglePeer();
  const first = await RawSocket.connect(peer.port.port);
  first.write(initialMessage(3));
  await eventually('the first link to come up', () => peer.port.isUp(3));
  const second = await RawSocket.connect(peer.port.port);
  second.write(initialMessage(3));
  await first.awaitClosed();
  second.write(framed(encodeNotification(vote(4))));
  await eventually('a vote on the second connection', () => peer.hasReceived(3, 4));
  assert.deepEqual(peer.events, ['up 3', 'up 3']);
});

test("the server's own sid and invalid sids are refused with a reason", async () => {
  const [peer] = await startSinglePeer();
  const own = await RawSocket.connect(peer.port.port);
  own.write(initialMessage(2));
  await own.awaitClosed();
  assert.equal(peer.log.count(/warn: .*own id 2; check both myid/), 1);
  const unknown = await RawSocket.connect(peer.port.port);
  unknown.write(initialMessage(999));
  await unknown.awaitClosed();
  assert.equal(
    peer.log.count(/warn: .*127\.0\.0\.1:\d+: its server id is not between 0 and 255/),
    1,
  );
  const retry = await RawSocket.connect(peer.port.port);
  retry.write(initialMessage(999));
  await retry.awaitClosed();
  assert.equal(peer.log.count(/its server id is not/), 1, 'a burst is logged once');
  assert.deepEqual(peer.events, []);
});

test('unlisted servers have 64 slots, and lose them if they send no vote', async () => {
  const timers = new ManualTimers();
  const [peer] = await startSinglePeer(timers);
  const connect = async (sid: number): Promise<RawSocket> => {
    const raw = await RawSocket.connect(peer.port.port);
    raw.write(initialMessage(sid));
    return raw;
  };
  for (let sid = 100; sid < 164; sid += 1) await connect(sid);
  await eventually('all guests to connect', () => peer.events.length === 64);
  await (await connect(200)).awaitClosed();
  await connect(3);
  await eventually('a member to be accepted', () => peer.port.isUp(3));
  timers.advance(2000);
  await eventually('a slot to become free', () => !peer.port.isUp(100));
  await connect(200);
  await eventually('the next guest to be accepted', () => peer.port.isUp(200) && peer.port.isUp(3));
});

test('an observer without a sid exchanges votes under a negative sid', async () => {
  const [peer] = await startSinglePeer();
  const observer = await RawSocket.connect(peer.port.port);
  observer.write(Buffer.from('7fffffffffffffff', 'hex'));
  observer.write(framed(encodeNotification(vote(5))));
  await eventually('a vote from the observer', () => peer.hasReceived(-1, 5));
  peer.port.send(-1, vote(6));
  await eventually('the response', () => observer.received.length > 4);
  observer.socket.destroy();
  await eventually('the observer to be removed', () => peer.events.includes('down -1'));
  peer.port.send(-1, vote(7));
  assert.equal(peer.log.count(/server -1 is not listed in this server's zoo.cfg/), 1);
});

test('garbage closes only its own connection', async () => {
  const [peer] = await startSinglePeer();
  const good = await RawSocket.connect(peer.port.port);
  good.write(initialMessage(3));
  await eventually('the link to come up', () => peer.port.isUp(3));
  for (const garbage of ['GET / HTTP/1.1\r\n\r\n', Buffer.alloc(64, 0xff)]) {
    const bad = await RawSocket.connect(peer.port.port);
    bad.write(garbage);
    await bad.awaitClosed();
  }
  good.write(framed(encodeNotification(vote(3))));
  await eventually('a vote on the good connection', () => peer.hasReceived(3, 3));
});

for (const [what, bytes] of [
  ['an oversized length', Buffer.from('00080001', 'hex')],
  ['a negative length', Buffer.from('ffffffff', 'hex')],
  ['an empty notification', Buffer.from('00000000', 'hex')],
  ['a malformed notification', framed(Buffer.alloc(30))],
] as const) {
  test(`${what} closes the link`, async () => {
    const [peer] = await startSinglePeer();
    const bad = await RawSocket.connect(peer.port.port);
    bad.write(Buffer.concat([initialMessage(3), bytes]));
    await bad.awaitClosed();
    assert.deepEqual(peer.events, ['up 3', 'down 3']);
    assert.deepEqual(peer.received, []);
  });
}

test('a truncated notification is not delivered', async () => {
  const [peer] = await startSinglePeer();
  const truncated = await RawSocket.connect(peer.port.port);
  const bytes = Buffer.concat([initialMessage(3), framed(encodeNotification(vote(3)))]);
  truncated.socket.end(bytes.subarray(0, bytes.length - 1));
  await eventually('the link to go down', () => peer.events.includes('down 3'));
  assert.deepEqual(peer.received, []);
});

test('a connection without an initial message is closed at the deadline', async () => {
  const timers = new ManualTimers();
  const [peer] = await startSinglePeer(timers);
  const slow = await RawSocket.connect(peer.port.port);
  slow.write(initialMessage(3).subarray(0, 19));
  await eventually('the deadline timer to start', () => timers.pendingCount === 1);
  timers.advance(1999);
  assert.ok(!slow.isClosed);
  timers.advance(1);
  await slow.awaitClosed();
  assert.equal(peer.log.count(/no initial message within 2000 ms/), 1);
  assert.equal(timers.pendingCount, 0);
});

test('the number of connections awaiting their initial message is limited', async () => {
  const [peer] = await startSinglePeer();
  const waiting = await Promise.all(
    Array.from({ length: 65 }, () => RawSocket.connect(peer.port.port)),
  );
  await eventually('one is refused', () => waiting.filter((raw) => raw.isClosed).length === 1);
  for (const { socket } of waiting) socket.destroy();
});

test('dials to an offline peer back off, and each send causes at most one dial', async () => {
  const timers = new ManualTimers();
  const [peer, neighbor] = await startSinglePeer(timers);
  const offline = await RawServer.listen();
  peer.addPeer(1, offline.port);
  await offline.close();
  const dials = (): number => peer.log.count(/cannot reach server 1/);
  for (let i = 0; i < 10; i += 1) peer.port.send(1, vote(i));
  await eventually('the first dial to fail', () => dials() === 1);
  for (let i = 0; i < 10; i += 1) peer.port.send(1, vote(i));
  timers.advance(99);
  await runIterations();
  assert.equal(dials(), 1);
  timers.advance(1);
  await eventually('the second dial to fail', () => dials() === 2);
  // Without another send there is no other dial.
  timers.advance(60_000);
  assert.equal(timers.pendingCount, 0);
  assert.equal(peer.log.count(/warn: cannot reach server 1/), 1, 'logged once');
  // The address is looked up at every dial.
  peer.addPeer(1, neighbor.port);
  peer.port.send(1, vote(99));
  await eventually('the link to come up', () => peer.port.isUp(1));
});

test('only the newest notification is queued for a peer that does not read', async () => {
  const [peer] = await startSinglePeer();
  const slow = await RawSocket.connect(peer.port.port);
  slow.socket.pause();
  slow.write(initialMessage(3));
  await eventually('the link to come up', () => peer.port.isUp(3));
  const config = 'x'.repeat(400_000);
  for (let round = 1; round <= 100; round += 1) {
    peer.port.send(3, { ...vote(round), config });
    await new Promise((resolve) => setImmediate(resolve));
  }
  slow.socket.resume();
  const rounds: number[] = [];
  await eventually('the newest notification', () => {
    while (slow.received.length >= 4) {
      const length = 4 + slow.received.readInt32BE(0);
      if (slow.received.length < length) break;
      rounds.push(decodeNotification(slow.received.subarray(4, length)).electionEpoch);
      slow.received = slow.received.subarray(length);
    }
    return rounds.at(-1) === 100;
  });
  assert.ok(rounds.length < 60, `${rounds.length} of 100 were sent`);
  assert.deepEqual(
    rounds,
    [...rounds].sort((a, b) => a - b),
  );
});

test('the error names a port that is in use', async () => {
  const [peer] = await startSinglePeer();
  const second = new Peer(2, systemTimers, peer.port.port);
  const expected = new RegExp(`election port ${peer.port.port} on 127.0.0.1 is in use.*server.2`);
  await assert.rejects(second.port.start(), expected);
});

test('after close nothing is delivered and the port is free', async () => {
  const [one, two] = await startPair();
  two.port.send(1, vote(2));
  await eventually('a vote from 2 at 1', () => one.hasReceived(2, 2));
  const { port } = one.port;
  await one.port.close();
  const events = [...one.events];
  two.port.send(1, vote(3));
  await eventually('server 2 to detect the disconnect', () => two.events.includes('down 1'));
  assert.deepEqual(one.events, events);
  const next = new Peer(1, systemTimers, port);
  await next.port.start();
  next.addPeer(2, two.port.port);
  next.port.send(2, vote(8));
  await eventually('a vote from the new port at 2', () => two.hasReceived(1, 8));
  await eventually('server 2 to resend its vote', () => next.hasReceived(2, 3));
});
