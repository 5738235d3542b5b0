/** What once went wrong with whole servers: boards of the simulator, with the product on them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import type { Operation } from '../../node/lab/clients/history.ts';
import { ExitCode } from '../../node/runtime/exit-codes.ts';
import { Boards } from '../sim/boards.ts';
import type { SimClient } from '../sim/world/sim-client.ts';

function write(client: SimClient, path: string): Operation {
  const request = { type: OpCode.create, path, data: null, flags: 0, ttlMs: 0 } as const;
  const operation = client.request({ ...request, acl: OPEN_ACL_UNSAFE });
  assert.ok(operation !== null, 'the client is connected');
  return operation;
}

test('a leader that cannot write its log goes on leading', async () => {
  // ZOOKEEPER-2247, 3701. One thread had stopped and the others went on: its heartbeats kept the
  // followers, and nothing was ever committed again.
  for (const code of ['EIO', 'ENOSPC', 'EROFS']) {
    const boards = new Boards(3);
    const { ensemble } = boards;
    for (const board of ensemble.boards) board.start();
    await boards.runFor(3000);
    const { leader } = ensemble;
    assert.ok(leader !== undefined);
    const client = boards.client(leader.sid % 3 === 0 ? 1 : leader.sid + 1);
    await boards.runFor(3000);
    leader.medium.failAfter(0, code);
    const operation = write(client, '/a');
    await boards.runFor(300);
    assert.equal(leader.halted?.exitCode, ExitCode.journalIo, code);
    await boards.runFor(600);
    assert.ok(ensemble.leader !== undefined && ensemble.leader !== leader, `${code}: a new leader`);
    assert.equal(operation.outcome.type, 'ok', 'the write went to it');
  }
});

test('a board that starts twice at the same time gives out a session that was there', async () => {
  // ZOOKEEPER-1622, and its worse half: a session id begins with the time of the start, and a board
  // without a clock may have the same time at each.
  const boards = new Boards(1);
  const board = boards.ensemble.board(1);
  const startMs = board.clock.wallMs();
  board.start();
  const first = boards.client(1);
  await boards.runFor(2500);
  const other = boards.client(1);
  await boards.runFor(2500);
  const ended = other.sessionId;
  other.request({ type: OpCode.closeSession });
  await boards.runFor(100);
  other.stop();
  board.cutPower();
  await boards.runFor(1000);
  board.jumpClock(startMs - board.clock.wallMs());
  board.start();
  const second = boards.client(1);
  await boards.runFor(10_000);
  assert.ok(first.sessionId !== null && second.sessionId !== null && ended !== null);
  assert.equal(first.isConnected, true, 'the first client has its session back');
  assert.equal(first.sessionId.equals(second.sessionId), false);
  assert.equal(ended.equals(second.sessionId), false, 'its client may come back late');
});
