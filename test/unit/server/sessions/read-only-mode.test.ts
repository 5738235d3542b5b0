/** When a server enters read-only mode, and which requests it then accepts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { type ConnectRequest, PASSWORD_BYTES } from '../../../../node/common/jute/connect.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { findRefusalReason } from '../../../../node/server/sessions/handshake.ts';
import { ReadOnlyMode } from '../../../../node/server/sessions/reads/read-only-mode.ts';
import { isRefusedReadOnly } from '../../../../node/server/sessions/reads/read-only-service.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

function createMode(tickTimeMs: number, isTreeCommitted = true) {
  const timers = new ManualTimers();
  const calls: string[] = [];
  const clock = {
    nowMs: () => timers.nowMs(),
    after: (delayMs: number, action: () => void) => timers.after(delayMs, action),
    afterIteration: (action: () => void) => timers.after(0, action),
    monotonicMs: () => timers.nowMs(),
    wallMs: () => timers.nowMs(),
  };
  const log = new RecordingLog();
  const mode = new ReadOnlyMode({
    tickTimeMs,
    clock,
    log,
    isTreeCommitted: () => isTreeCommitted,
    begin: () => calls.push('begin'),
    end: () => calls.push('end'),
  });
  return { mode, timers, calls, log };
}

test('read-only mode starts after two seconds or a tick without a leader, and ends with a leader', () => {
  for (const [tickTimeMs, graceMs] of [
    [500, 2000],
    [3000, 3000],
  ] as const) {
    const { mode, timers, calls } = createMode(tickTimeMs);
    mode.onStep(true);
    timers.advance(graceMs - 1);
    mode.onStep(true);
    assert.deepEqual(calls, []);
    timers.advance(1);
    assert.deepEqual(calls, ['begin']);
    mode.onStep(true);
    mode.onStep(false);
    mode.onStep(false);
    assert.deepEqual(calls, ['begin', 'end']);
    assert.equal(timers.pendingCount, 0);
  }
});

test('an election that completes in time cancels the grace period', () => {
  const { mode, timers, calls } = createMode(2000);
  mode.onStep(true);
  timers.advance(1999);
  mode.onStep(false);
  timers.advance(5000);
  mode.onStep(true);
  timers.advance(1999);
  assert.deepEqual(calls, []);
  mode.leave();
  assert.equal(timers.pendingCount, 0);
  mode.onStep(true);
  timers.advance(2000);
  assert.deepEqual(calls, ['begin']);
});

test('a tree that may hold uncommitted data is not served', () => {
  const { mode, timers, calls, log } = createMode(2000, false);
  mode.onStep(true);
  timers.advance(2000);
  mode.onStep(true);
  timers.advance(10_000);
  mode.onStep(false);
  assert.deepEqual(calls, []);
  assert.equal(log.count(/may hold uncommitted data/), 1);
});

test('read-only mode rejects writes and sync, and leaves unknown op codes their own error', () => {
  const refused = Object.entries(OpCode)
    .filter(([, opCode]) => isRefusedReadOnly(opCode))
    .map(([name]) => name)
    .sort();
  assert.deepEqual(refused, [
    ...['check', 'create', 'create2', 'createContainer', 'createTtl', 'delete'],
    ...['deleteContainer', 'multi', 'reconfig', 'setAcl', 'setData', 'sync'],
  ]);
  assert.equal(isRefusedReadOnly(99), false);
});

test('read-only clients are accepted, and global sessions are not', () => {
  const known = SessionId.fromBigInt(0x100000000000007n);
  const tree = new DataTree();
  tree.apply(
    { session: known, cxid: 0, zxid: 0x100000001, timeMs: 1 },
    { type: OpCode.createSession, timeoutMs: 10_000 },
  );
  const request = {
    protocolVersion: 0,
    lastZxidSeen: 0,
    timeoutMs: 10_000,
    session: NO_SESSION,
    password: new Uint8Array(PASSWORD_BYTES),
    readOnly: true,
    hasReadOnly: true,
  };
  const unknownSession = SessionId.fromBigInt(0x100000000000008n);
  const problem = (overrides: Partial<ConnectRequest>, isReadOnly = true): string => {
    return (
      findRefusalReason({ ...request, ...overrides }, { tree, epoch: 2, isReadOnly }) ?? 'none'
    );
  };
  assert.equal(problem({}), 'none');
  assert.equal(problem({ session: unknownSession }), 'none');
  assert.match(problem({ session: known }), /cannot validate global sessions/);
  assert.match(problem({ readOnly: false }), /does not allow read-only/);
  assert.equal(problem({ session: known, readOnly: false }, false), 'none');
  // The server has served in epoch 2, which has no writes.
  assert.equal(problem({ lastZxidSeen: 0x200000000 }), 'none');
  for (const isReadOnly of [true, false]) {
    assert.match(problem({ lastZxidSeen: 0x200000001 }, isReadOnly), /has seen zxid 0x200000001/);
  }
});

const STANDALONE = 'dataDir=/var/lib/picket\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n';
const ENSEMBLE = `${STANDALONE}server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n`;

function load(text: string) {
  return loadConfig(text, { file: 'zoo.cfg', readText: () => undefined, hostNames: ['b'] });
}

test("read-only mode is off unless an ensemble's configuration enables it", () => {
  assert.equal(load(ENSEMBLE).config.readOnlyMode, false);
  for (const key of ['readonlymode.enabled', 'zookeeper.readonlymode.enabled']) {
    const { config, warnings } = load(`${ENSEMBLE}${key}=true\n`);
    assert.equal(config.readOnlyMode, true, key);
    assert.doesNotMatch(warnings.join('\n'), /readonlymode/);
  }
  const standalone = load(`${STANDALONE}readonlymode.enabled=true\n`);
  assert.equal(standalone.config.readOnlyMode, false);
  assert.match(
    standalone.warnings.join('\n'),
    /readonlymode.enabled: has no effect on a standalone/,
  );
  const invalid = load(`${ENSEMBLE}readonlymode.enabled=perhaps\n`);
  assert.equal(invalid.config.readOnlyMode, false);
  assert.match(invalid.warnings.join('\n'), /readonlymode.enabled: is treated as false/);
});
