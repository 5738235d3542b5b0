/** Connection monitoring on the election port, with and without ping support on the peer. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import { encodeInitialMessage } from '../../../node/common/jute/initial-message.ts';
import { encodeNotification } from '../../../node/common/jute/notification.ts';
import { type Notification, PeerState } from '../../../node/core/zab/election/vote.ts';
import { ElectionPort } from '../../../node/server/net/peer/election-port.ts';
import { systemNetwork } from '../../../node/server/net/system-network.ts';
import { framed, RawServer, RawSocket } from '../../helpers/net/raw-sockets.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const VOTE: Notification = {
  state: PeerState.looking,
  leader: 3,
  zxid: 7,
  peerEpoch: 1,
  electionEpoch: 1,
  version: 2,
  config: '',
};
const PING = framed(Buffer.of(0));

/** Server 2, whose neighbor 3 is played by the test. */
async function startPort(t: TestContext, network = systemNetwork) {
  const neighbor = await RawServer.listen();
  const timers = new ManualTimers();
  const received: Notification[] = [];
  const port = new ElectionPort({
    sid: 2,
    boot: 'two',
    limits: { heartbeatMs: 100, pingTimeoutMs: 600, syncLimitMs: 10_000 },
    listenHost: '127.0.0.1',
    listenPort: 0,
    electionAddress: '127.0.0.1:1',
    peers: new Map([[3, { host: '127.0.0.1', port: neighbor.port }]]),
    cnxTimeoutMs: 5000,
    handlers: { onNotification: (_, vote) => received.push(vote) },
    log: new RecordingLog(),
    timers,
    network,
  });
  t.after(() => Promise.all([port.close(), neighbor.close()]));
  await port.start();
  const advance = (ms: number): void => {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 200) timers.advance(200);
  };
  const connect = async (
    vote: Notification,
    advertisedPort = neighbor.port,
  ): Promise<RawSocket> => {
    const raw = await RawSocket.connect(port.port);
    raw.write(encodeInitialMessage(3, `127.0.0.1:${advertisedPort}`));
    raw.write(framed(encodeNotification(vote)));
    return raw;
  };
  port.startMonitoring(new Set([3]));
  return { port, neighbor, received, pass: advance, connect };
}

test('a server that advertises heartbeats is pinged, and redialed on timeout', async (t) => {
  const { port, neighbor, received, pass: advance, connect } = await startPort(t);
  const raw = await connect({ ...VOTE, heartbeatMs: 100 });
  await eventually('the first vote', () => received.length === 1);
  advance(600);
  await eventually('a ping', () => raw.received.subarray(0, PING.length).equals(PING));
  assert.ok(port.isUp(3));
  advance(200);
  await raw.awaitClosed();
  await eventually('a new dial', () => neighbor.accepted.length === 1);
});

test('an observer that becomes a voter during an election monitors at the full rate', async (t) => {
  const { port, received, pass: advance, connect } = await startPort(t);
  await connect({ ...VOTE, heartbeatMs: 100 });
  await eventually('the first vote', () => received.length === 1);
  port.startMonitoring(new Set([3]), 4);
  advance(800);
  assert.ok(port.isUp(3));
  port.startMonitoring(new Set([3]));
  advance(800);
  assert.ok(!port.isUp(3));
});

test('a server without ping support is not pinged, and its idle connection stays open', async (t) => {
  const { port, received, pass: advance, connect } = await startPort(t);
  const raw = await connect(VOTE);
  await eventually('the first vote', () => received.length === 1);
  advance(600_000);
  port.send(3, VOTE);
  const expectedVote = framed(encodeNotification({ ...VOTE, boot: 'two', heartbeatMs: 100 }));
  await eventually('the vote without any ping', () => raw.received.equals(expectedVote));
});

test('a server without ping support must respond within syncLimit in a new election', async (t) => {
  const { port, received, pass: advance, connect } = await startPort(t);
  await connect(VOTE);
  await eventually('the first vote', () => received.length === 1);
  port.stopMonitoring();
  advance(600_000);
  port.startMonitoring(new Set([3]));
  advance(10_000);
  assert.ok(port.isUp(3));
  advance(200);
  assert.ok(!port.isUp(3));
});

test('a pending dial is kept, and another is started every second', async (t) => {
  const dials: net.Socket[] = [];
  const connect = (): net.Socket => {
    const socket = new net.Socket();
    dials.push(socket);
    return socket;
  };
  const { port, pass: advance } = await startPort(t, { ...systemNetwork, connect });
  port.send(3, VOTE);
  advance(3000);
  assert.deepEqual(
    dials.map(({ destroyed }) => destroyed),
    [false, false, false, false],
  );
});

for (const [answer, leader, conflicts] of [
  ['three\n', 3, []],
  ['other\n', undefined, [true]],
  ['', -(2 ** 63), [false]],
] as const) {
  test(`a vote from behind NAT is verified by a probe, which returns ${JSON.stringify(answer)}`, async (t) => {
    const { port, neighbor, received, connect } = await startPort(t);
    const raw = await connect({ ...VOTE, boot: 'three' }, 1);
    await eventually('the probe', () => (neighbor.accepted[0]?.received.length ?? 0) > 0);
    assert.equal(received.length, 0);
    neighbor.accepted[0]?.socket.end(answer);
    await eventually('the verdict', () => received.length > 0 || raw.isClosed);
    assert.equal(received[0]?.leader, leader);
    assert.deepEqual(
      port.idConflicts.map(({ isDuplicate }) => isDuplicate),
      conflicts,
    );
  });
}

test('a connection that was reset before it was read does not count as a clone', async (t) => {
  const { port, neighbor, received } = await startPort(t);
  const greeting = Buffer.concat([
    encodeInitialMessage(3, `127.0.0.1:${neighbor.port}`),
    framed(encodeNotification({ ...VOTE, boot: 'three' })),
  ]);
  const abandoned = await RawSocket.connect(port.port);
  abandoned.write(greeting);
  abandoned.socket.resetAndDestroy();
  (await RawSocket.connect(port.port)).write(greeting);
  await eventually('the vote', () => received.length > 0);
  // An identity probe would reach the neighbor before this connection.
  const marker = await RawSocket.connect(neighbor.port);
  await eventually('the connection', () => neighbor.accepted.length > 0);
  assert.equal(neighbor.accepted[0]?.socket.remotePort, marker.socket.localPort);
});
