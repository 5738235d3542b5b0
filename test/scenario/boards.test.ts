/** Regression tests for known ZooKeeper bugs that need complete servers on simulated boards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import { ExitCode } from '../../node/server/runtime/exit-codes.ts';
import type { Operation } from '../../node/tools/lab/clients/history.ts';
import { Boards } from '../sim/boards.ts';
import type { SimClient } from '../sim/world/sim-client.ts';

function write(client: SimClient, path: string): Operation {
  const request = { type: OpCode.create, path, data: null, flags: 0, ttlMs: 0 } as const;
  const operation = client.request({ ...request, acl: OPEN_ACL_UNSAFE });
  assert.ok(operation !== null, 'the client is connected');
  return operation;
}

test('a leader that cannot write its journal halts and is replaced', async () => {
  // ZOOKEEPER-2247, 3701. One thread died while the others kept running: the leader's heartbeats
  // retained its followers, but nothing was ever committed again.
  for (const code of ['EIO', 'ENOSPC', 'EROFS']) {
    const boards = new Boards(3);
    const { ensemble } = boards;
    for (const board of ensemble.boards) board.start();
    await boards.runFor(3000);
    const { leader } = ensemble;
    assert.ok(leader !== undefined);
    const client = boards.client(leader.sid % 3 === 0 ? 1 : leader.sid + 1);
    await boards.runFor(3000);
    leader.drive.failAfter(0, code);
    const operation = write(client, '/a');
    await boards.runFor(300);
    assert.equal(leader.lastHalt?.exitCode, ExitCode.journalIo, code);
    await boards.runFor(600);
    assert.ok(ensemble.leader !== undefined && ensemble.leader !== leader, `${code}: a new leader`);
    assert.equal(operation.outcome.type, 'ok', 'the new leader committed the write');
  }
});

test('a board that starts twice with the same clock reading does not reuse a session id', async () => {
  // ZOOKEEPER-1622, in its worst case: a session id contains the start time, and a board without a
  // real-time clock may have the same time at every start.
  const boards = new Boards(1);
  const board = boards.ensemble.board(1);
  const startMs = board.clock.wallMs();
  board.start();
  const first = boards.client(1);
  await boards.runFor(2500);
  const other = boards.client(1);
  await boards.runFor(2500);
  const closedSessionId = other.sessionId;
  other.request({ type: OpCode.closeSession });
  await boards.runFor(100);
  other.stop();
  board.cutPower();
  await boards.runFor(1000);
  board.jumpClock(startMs - board.clock.wallMs());
  board.start();
  const second = boards.client(1);
  await boards.runFor(10_000);
  assert.ok(first.sessionId !== null && second.sessionId !== null && closedSessionId !== null);
  assert.equal(first.isConnected, true, 'the first client resumed its session');
  assert.equal(first.sessionId.equals(second.sessionId), false);
  assert.equal(closedSessionId.equals(second.sessionId), false, 'the closed id is not reused');
});
