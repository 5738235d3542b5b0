/**
 * Clients that misuse their session: they send malformed requests, or do not read replies and
 * events. They lose their connection, and no other client is affected.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { Prng } from '../../../node/core/prng.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { SessionId } from '../../../node/core/session-id.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { framed } from '../../helpers/net/raw-sockets.ts';
import { awaitEqualZxids, awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const SIDS = [1, 2, 3];
const GROWTH_KIB_MAX = 128 * 1024;
const BIG_BYTES = 900_000;

let ensemble: PicketEnsemble;
let client: ZooKeeperClient;

before(async () => {
  const config = ['maxSessionTimeout=60000', 'minSessionTimeout=500', ...STABLE_LEADER];
  ensemble = await PicketEnsemble.start(3, { tickTimeMs: 500, config });
  client = await connectClient(ensemble, SIDS, 60_000);
  await client.create('/busy', '');
});

after(async () => {
  await client.close();
  await ensemble.stop();
});

function procFile(sid: number, name: string): string {
  return `/proc/${ensemble.pid(sid)}/${name}`;
}

/** The server's peak memory use since `resetPeak`, in KiB. */
function peakKib(sid: number): number {
  const status = fs.readFileSync(procFile(sid, 'status'), 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]);
}

/** Resets the peak to the current memory use, and returns it in KiB. */
function resetPeak(sid: number): number {
  fs.writeFileSync(procFile(sid, 'clear_refs'), '5');
  return peakKib(sid);
}

async function openSession(sid: number): Promise<WireClient> {
  return (await openSessionWithId(sid, 60_000))[0];
}

async function openSessionWithId(sid: number, timeoutMs: number): Promise<[WireClient, SessionId]> {
  const connection = await WireClient.open(ensemble.server(sid).clientPort);
  const response = await connection.handshake({ timeoutMs });
  assert.ok(response !== null && response.timeoutMs > 0);
  return [connection, response.session];
}

function request(xid: number, opCode: number, body: Uint8Array): Buffer {
  return framed(Buffer.concat([new JuteWriter().int(xid).int(opCode).take(), body]));
}

const prng = new Prng(31_415);
const ints = (...values: number[]) => {
  const writer = new JuteWriter();
  for (const value of values) writer.int(value);
  return writer.take();
};

/** Request bodies that are invalid for every op code or contain false lengths. */
const BODIES: readonly (readonly [what: string, body: Uint8Array])[] = [
  ['nothing', Buffer.alloc(0)],
  ['one byte', Buffer.alloc(1)],
  ['a null path', ints(-1, 0, 0, 0)],
  ['a length beyond the frame', ints(1000, 0)],
  ['a length of 2 GiB', ints(0x7fffffff, 0, 0)],
  ['a negative length', ints(-2, 0, 0)],
  [
    'a path that is not UTF-8',
    Buffer.concat([ints(4), Buffer.from('2fffc0aa', 'hex'), ints(0, 0)]),
  ],
  ['a path with a null character', new JuteWriter().string('/a\0b').int(0).int(0).take()],
  ['an invalid path', new JuteWriter().string('no/slash//..').int(0).int(0).take()],
  ['a vector of 2^31 - 1', Buffer.concat([ints(0, 0, 0x7fffffff), Buffer.alloc(20)])],
  ['noise', prng.bytes(100)],
  ['a lot of noise', prng.bytes(100_000)],
];

/** Op codes that change no znode, plus multi, which is empty with any of these bodies. */
const HARMLESS_OP_CODES: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getAcl,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getAllChildrenNumber,
  OpCode.getEphemerals,
  OpCode.sync,
  OpCode.addWatch,
  OpCode.sasl,
  OpCode.whoAmI,
  OpCode.multi,
  OpCode.multiRead,
]);

test('malformed requests of every op code do no harm', async () => {
  const opCodes: number[] = [...Object.values(OpCode), 10, 99, 500, 0x7fffffff, -0x80000000];
  const sid = (await awaitLeader(ensemble)) % 3;
  let refusedCount = 0;
  for (const [what, body] of BODIES) {
    let connection = await openSession(sid + 1);
    for (const [i, opCode] of opCodes.entries()) {
      connection.sendRaw(request(i + 1, opCode, body));
      const reply = await connection.reply();
      const isHarmless = opCode === OpCode.ping || opCode === OpCode.closeSession;
      // As in ZooKeeper, trailing bytes are ignored, so some bodies are valid for some op codes.
      // Those may succeed, but must have no effect.
      if (reply !== null && reply.err === ErrorCode.ok && !isHarmless) {
        assert.ok(HARMLESS_OP_CODES.has(opCode), `${opCode} of ${what}`);
      }
      if (reply !== null && reply.err !== ErrorCode.unimplemented && !isHarmless) continue;
      refusedCount += 1;
      connection.drop();
      connection = await openSession(sid + 1);
    }
    connection.drop();
  }
  assert.ok(refusedCount > opCodes.length, 'many requests are refused');
  await assertHealthy();
});

test('frames with an invalid size close the connection', async () => {
  for (const bytes of [ints(-1), ints(0x00100000), ints(0), ints(3, 0), ints(0x7fffffff)]) {
    const connection = await openSession(2);
    connection.sendRaw(bytes);
    await connection.awaitClosed();
  }
  // The limit itself is allowed: 0xfffff bytes.
  const connection = await openSession(2);
  const data = Buffer.alloc(0xfffff - 8 - 4 - 6 - 4 - 4);
  const body = new JuteWriter().string('/busy').buffer(data).int(-1).take();
  const frame = request(1, OpCode.setData, body);
  assert.ok(frame.length <= 4 + 0xfffff);
  connection.sendRaw(frame);
  assert.equal((await connection.reply())?.err, ErrorCode.ok);
  connection.drop();
  await client.setData('/busy', '');
  await assertHealthy();
});

test('a second connect request closes the connection', async () => {
  const connection = await openSession(1);
  assert.equal(await connection.handshake().catch(() => null), null);
  await connection.awaitClosed();
  await assertHealthy();
});

test('a client that does not read its replies is paused, and closed when its session expires', async () => {
  await client.create('/big', Buffer.alloc(BIG_BYTES, 1));
  const leader = await awaitLeader(ensemble);
  await Promise.all(
    SIDS.map(async (sid) => {
      const before = resetPeak(sid);
      const [connection, session] = await openSessionWithId(sid, 2000);
      connection.pause();
      const read = new JuteWriter().string('/big').boolean(true).take();
      // The replies would total 900 MB.
      for (let xid = 1; xid <= 1000; xid += 1) {
        connection.sendRaw(request(xid, OpCode.getData, read));
      }
      // The session expires because any pings would be queued behind the paused requests.
      const hasExpired = new RegExp(`session ${session} has expired|have expired: .*${session}\\b`);
      await until('its session to expire', WAIT_MS, () =>
        hasExpired.test(ensemble.log(leader, 10_000)),
      );
      assertGrowth(sid, before);
      connection.resume();
      await connection.awaitClosed();
    }),
  );
  await assertHealthy();
});

test('a client that watches a busy subtree and reads nothing is closed', async () => {
  const leader = await awaitLeader(ensemble);
  const sid = (leader % 3) + 1;
  // Long paths make large events: 900 bytes each.
  const path = `/busy/${'x'.repeat(900)}`;
  await client.create(path, '');
  const before = resetPeak(sid);
  const connection = await openSession(sid);
  // A persistent recursive watch fires for every change in the subtree.
  const watch = new JuteWriter().string('/busy').int(1).take();
  connection.sendRaw(request(1, OpCode.addWatch, watch));
  assert.equal((await connection.reply())?.err, ErrorCode.ok);
  connection.pause();
  const refusal = /closed the connection from [^"]*: slow client/;
  const set = { type: OpCode.setData, path, data: null, version: -1 } as const;
  for (let round = 0; !refusal.test(ensemble.log(sid, 1000)); round += 1) {
    assert.ok(round < 60, 'the connection closes within 60,000 events');
    const multis = Array.from({ length: 10 }, () =>
      client.multi(Array.from({ length: 100 }, () => set)),
    );
    await Promise.all(multis);
    connection.sendRaw(request(Xid.ping, OpCode.ping, Buffer.alloc(0)));
  }
  assertGrowth(sid, before);
  connection.resume();
  await connection.awaitClosed();
  await assertHealthy();
});

function assertGrowth(sid: number, beforeKib: number): void {
  const growth = peakKib(sid) - beforeKib;
  assert.ok(growth < GROWTH_KIB_MAX, `server ${sid} has grown by ${growth} KiB`);
}

async function assertHealthy(): Promise<void> {
  await client.setData('/busy', 'still');
  await awaitEqualZxids(ensemble);
  await assertEqualTrees(ensemble);
  for (const sid of SIDS) {
    assert.doesNotMatch(ensemble.log(sid, 100_000), /"level":"error"/, logsOf(ensemble));
  }
}
