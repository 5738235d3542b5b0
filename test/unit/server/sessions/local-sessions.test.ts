/** Local sessions: expiry, upgrade, and how the leader treats their writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRequest } from '../../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode, type MultiOp, type Request } from '../../../../node/core/request/requests.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { SessionTracker } from '../../../../node/core/tree/sessions/session-tracker.ts';
import { SessionGate } from '../../../../node/server/proposals/session-gate.ts';
import { LocalSessions } from '../../../../node/server/sessions/local-sessions.ts';
import { admitLocalWrite } from '../../../../node/server/sessions/session-upgrade.ts';
import type { Upstream } from '../../../../node/server/sessions/upstream.ts';
import { VirtualClock, type VirtualTime } from '../../../helpers/sim/virtual-time.ts';

const TICK_MS = 1000;
const A = new SessionId(0x01000000, 1);
const B = new SessionId(0x01000000, 2);
const REMOTE_SESSION = new SessionId(0x02000000, 1);

interface Fixture {
  readonly time: VirtualTime;
  readonly sessions: LocalSessions;
  readonly expired: string[];
}

function setUp(): Fixture {
  const clock = new VirtualClock(1_000_000);
  const { time } = clock;
  const expired: string[] = [];
  const onExpired = (id: SessionId): void => {
    assert.equal(sessions.has(id), false);
    expired.push(String(id));
  };
  const sessions = new LocalSessions({ tickTimeMs: TICK_MS, clock, onExpired });
  return { time, sessions, expired };
}

const nothingIsGlobal = (): boolean => false;

test('a local session expires at the first tick after its timeout, unless it is renewed', () => {
  const { time, sessions, expired } = setUp();
  sessions.begin(nothingIsGlobal);
  sessions.open(A, 2500);
  sessions.open(B, 2000);
  assert.deepEqual(sessions.sets, [{ expiresAtMs: 1_003_000, ids: [A, B] }]);
  time.runFor(2400);
  assert.equal(sessions.touch(A, 2500), true);
  time.runFor(599);
  assert.deepEqual(expired, []);
  time.runFor(2);
  assert.deepEqual(expired, [String(B)]);
  assert.equal(sessions.touch(B, 2000), false);
  assert.equal(sessions.size, 1);
  time.runFor(3000);
  assert.deepEqual(expired, [String(B), String(A)]);
});

test('nothing expires while the server is not serving, and timeouts restart afterwards', () => {
  const { time, sessions, expired } = setUp();
  sessions.begin(nothingIsGlobal);
  sessions.open(A, 2500);
  time.runFor(2000);
  sessions.end();
  time.runFor(60_000);
  assert.deepEqual(expired, []);
  assert.equal(
    sessions.touch(A, 2500),
    false,
    'a session cannot be renewed while serving is suspended',
  );
  sessions.begin(nothingIsGlobal);
  time.runFor(2400);
  assert.equal(sessions.touch(A, 2500), true);
  time.runFor(3501);
  assert.deepEqual(expired, [String(A)]);
});

test('an upgraded session is no longer local and does not expire locally', () => {
  const { time, sessions, expired } = setUp();
  sessions.begin(nothingIsGlobal);
  sessions.open(A, 2500);
  assert.equal(sessions.upgrade(A), 2500);
  assert.equal(sessions.upgrade(A), null);
  assert.equal(sessions.has(A), false);
  assert.equal(sessions.touch(A, 2500), false);
  sessions.completeUpgrade(A);
  time.runFor(60_000);
  assert.deepEqual(expired, []);
});

test('an upgrade interrupted by an election is resolved from the tree or a later commit', () => {
  const { sessions } = setUp();
  sessions.begin(nothingIsGlobal);
  for (const id of [A, B]) {
    sessions.open(id, 2500);
    sessions.upgrade(id);
  }
  sessions.end();
  sessions.begin((id) => id.equals(A));
  assert.equal(sessions.has(A), false, 'the upgrade was committed');
  assert.equal(sessions.has(B), true, 'the upgrade was not committed');
  sessions.completeUpgrade(B);
  assert.equal(sessions.has(B), false, 'its transaction was committed later');
});

const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];

function buildCreate(path: string, flags: number) {
  return { type: OpCode.create, path, data: null, acl: OPEN, flags, ttlMs: 0 } as const;
}

function createUpstream(request: Upstream['request']): Upstream {
  const fail = (): void => assert.fail();
  return { request, sync: fail, revalidate: fail, touch: fail };
}

/** Returns the requests sent upstream before the write, and any local result. */
function admit(canUpgrade: boolean, session: SessionId, request: Request) {
  const { sessions } = setUp();
  sessions.begin(nothingIsGlobal);
  sessions.open(A, 2500);
  const sent: unknown[] = [];
  const upstream = createUpstream((id, cxid, opCode, body) =>
    sent.push([String(id), cxid, opCode, [...body]]),
  );
  const writer = new JuteWriter();
  encodeRequest(writer, request);
  const body = Buffer.from(writer.take());
  const result = admitLocalWrite({ sessions, canUpgrade }, upstream, session, request.type, body);
  return { sent, result, isLocal: sessions.has(A) };
}

const PLAIN_OPS: MultiOp[] = [
  buildCreate('/a', 0),
  { type: OpCode.delete, path: '/b', version: -1 },
];
const PLAIN: Request[] = [
  buildCreate('/a', CreateMode.persistent),
  buildCreate('/a', CreateMode.persistentSequential),
  buildCreate('/a', 77),
  { ...buildCreate('/a', CreateMode.container), type: OpCode.createContainer },
  { type: OpCode.setData, path: '/a', data: null, version: -1 },
  { type: OpCode.setAcl, path: '/a', acl: OPEN, version: -1 },
  { type: OpCode.multi, ops: PLAIN_OPS },
];
const EPHEMERAL: Request[] = [
  buildCreate('/a', CreateMode.ephemeral),
  buildCreate('/a', CreateMode.ephemeralSequential),
  { ...buildCreate('/a', CreateMode.ephemeral), type: OpCode.create2 },
  { type: OpCode.multi, ops: [...PLAIN_OPS, buildCreate('/c', 1), buildCreate('/d', 3)] },
];

test('only an ephemeral create in a local session triggers an upgrade', () => {
  for (const request of PLAIN) {
    assert.deepEqual(admit(true, A, request), { sent: [], result: null, isLocal: true });
    assert.deepEqual(admit(false, A, request), { sent: [], result: null, isLocal: true });
  }
  const createSession = [String(A), 0, OpCode.createSession, [0, 0, 0x09, 0xc4]];
  for (const request of EPHEMERAL) {
    const upgraded = { sent: [createSession], result: null, isLocal: false };
    assert.deepEqual(admit(true, A, request), upgraded);
    assert.deepEqual(admit(true, B, request), { sent: [], result: null, isLocal: true });
  }
});

test('without upgrading, an ephemeral create is rejected, also as part of a multi', () => {
  for (const request of EPHEMERAL) {
    const { sent, result, isLocal } = admit(false, A, request);
    assert.deepEqual([sent, isLocal], [[], true]);
    const errors = result?.results?.map((result) => result.err) ?? result?.err;
    const isMulti = request.type === OpCode.multi;
    assert.deepEqual(errors, isMulti ? [0, 0, ErrorCode.ephemeralOnLocalSession, -2] : -120);
    assert.deepEqual(admit(false, B, request).result, null);
  }
});

test('a malformed write is left to the leader to reject', () => {
  const { sessions } = setUp();
  sessions.begin(nothingIsGlobal);
  sessions.open(A, 2500);
  const rules = { sessions, canUpgrade: true };
  const unusedUpstream = createUpstream(() => assert.fail());
  assert.equal(admitLocalWrite(rules, unusedUpstream, A, OpCode.create, Buffer.from([0, 0])), null);
});

const OK = { sessionError: ErrorCode.ok, ephemeralError: ErrorCode.ok };
const EXPIRED = {
  sessionError: ErrorCode.sessionExpired,
  ephemeralError: ErrorCode.sessionExpired,
};
const MOVED = { sessionError: ErrorCode.sessionMoved, ephemeralError: ErrorCode.sessionMoved };
const LOCAL = { sessionError: ErrorCode.ok, ephemeralError: ErrorCode.sessionExpired };

test('without local sessions, the leader treats unknown sessions as expired', () => {
  const tracker = new SessionTracker(TICK_MS);
  const gate = new SessionGate(tracker, 1, null);
  tracker.track(A, 2500, 0);
  assert.deepEqual(gate.check(A, 2), OK);
  assert.deepEqual(gate.check(A, 1), MOVED);
  assert.deepEqual(gate.check(B, 1), EXPIRED);
  assert.deepEqual(gate.check(REMOTE_SESSION, 2), EXPIRED);
});

test("with local sessions, other servers' sessions can write but not own ephemerals", () => {
  const { sessions } = setUp();
  sessions.begin(nothingIsGlobal);
  const tracker = new SessionTracker(TICK_MS);
  const gate = new SessionGate(tracker, 1, sessions);
  sessions.open(A, 2500);
  assert.deepEqual(gate.check(A, 1), LOCAL, "the leader's own session");
  assert.deepEqual(gate.check(B, 1), EXPIRED, "the leader's own sessions must be known");
  assert.deepEqual(gate.check(A, 2), EXPIRED, "the leader's own session through another server");
  assert.deepEqual(gate.check(REMOTE_SESSION, 2), LOCAL);
  assert.deepEqual(gate.check(REMOTE_SESSION, 1), EXPIRED, "another server's local session");
  tracker.track(REMOTE_SESSION, 2500, 0);
  assert.deepEqual(gate.check(REMOTE_SESSION, 2), OK);
  assert.deepEqual(gate.check(REMOTE_SESSION, 3), MOVED);
});

test("late writes of a closed global session are not mistaken for a local session's", () => {
  const { sessions } = setUp();
  const tracker = new SessionTracker(TICK_MS);
  const gate = new SessionGate(tracker, 1, sessions);
  tracker.track(REMOTE_SESSION, 2500, 0);
  tracker.setClosing(REMOTE_SESSION);
  assert.deepEqual(gate.check(REMOTE_SESSION, 2), EXPIRED);
  tracker.remove(REMOTE_SESSION);
  gate.recordClosed(REMOTE_SESSION);
  assert.deepEqual(gate.check(REMOTE_SESSION, 2), EXPIRED);
  for (let lo = 0; lo < 20_000; lo += 1) gate.recordClosed(new SessionId(0x03000000, lo));
  assert.deepEqual(
    gate.check(REMOTE_SESSION, 2),
    LOCAL,
    'only a limited number of closed sessions is kept',
  );
  assert.deepEqual(gate.check(new SessionId(0x03000000, 19_999), 2), EXPIRED);
});
