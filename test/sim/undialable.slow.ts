/** A server whose quorum port cannot be dialed, in virtual time with default timeouts. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseServerStats } from '../../node/core/boards/server-stats.ts';
import { Boards } from './boards.ts';
import { QUORUM_PORT } from './link-faults.ts';
import type { PortBlock } from './world/sim-network.ts';

const LIMIT_MS = 10_000;
const ELECTION_PORT = 3888;

async function start(size: number, how: PortBlock, blocked: readonly number[]): Promise<Boards> {
  const boards = new Boards(size);
  for (const sid of blocked) block(boards, sid, how);
  for (const board of boards.ensemble.boards) board.start();
  await assertAllServe(boards);
  return boards;
}

function block({ ensemble }: Boards, sid: number, how: PortBlock): () => void {
  return ensemble.network.blockPort(ensemble.board(sid).host, QUORUM_PORT, how);
}

async function assertAllServe(boards: Boards, afterMs = LIMIT_MS): Promise<void> {
  await boards.runFor(afterMs);
  for (const { sid, isRunning, isServing } of boards.ensemble.boards)
    assert.equal(isServing, isRunning, `server ${sid}`);
}

/** Restarts the leader with a transaction that no other server has. */
async function restartAhead(boards: Boards): Promise<void> {
  const { ensemble } = boards;
  const leader = ensemble.leader ?? assert.fail();
  const before = leader.peer?.peer.history.last;
  const others = ensemble.boards.filter((board) => board !== leader && board.isRunning);
  for (const board of others) board.cutPower();
  boards.client(leader.sid);
  await boards.runFor(300);
  assert.notEqual(leader.peer?.peer.history.last, before);
  leader.kill();
  for (const board of [leader, ...others]) board.start();
}

for (const how of ['dropped', 'refused'] as const) {
  for (const [size, ...blocked] of [
    [3, 3],
    [3, 2, 3],
    [5, 5],
    [5, 4, 5],
  ] as const) {
    it(`${size} servers start although dials to ${blocked.join(' and ')} are ${how}`, async () => {
      await start(size, how, blocked);
    });
  }

  for (const size of [3, 5]) {
    it(`${size} servers serve although dials to the most recent one are ${how}`, async () => {
      const boards = await start(size, how, []);
      block(boards, size, how);
      await restartAhead(boards);
      await assertAllServe(boards);
    });
  }

  it(`a server to which dials are ${how} completes a quorum, and leads once repaired`, async () => {
    const boards = await start(3, how, []);
    const { ensemble } = boards;
    const repair = block(boards, 2, how);
    ensemble.board(3).kill();
    await assertAllServe(boards);
    repair();
    ensemble.board(1).transferLeadership();
    await assertAllServe(boards, 1000);
    assert.equal(ensemble.leader?.sid, 2);
  });

  it(`a quorum that needs the history of a server waits only while dials are ${how}`, async () => {
    const boards = await start(3, how, []);
    const { ensemble } = boards;
    ensemble.board(1).kill();
    const repair = block(boards, 3, how);
    await restartAhead(boards);
    await boards.runFor(60_000);
    assert.ok(ensemble.boards.every(({ isServing }) => !isServing));
    repair();
    await assertAllServe(boards, 2 * LIMIT_MS);
    assert.equal(ensemble.leader?.sid, 3);
  });

  it(`a leader serves again after a transfer to a server to which dials are ${how}`, async () => {
    const boards = await start(3, how, [1]);
    boards.ensemble.board(2).kill();
    await boards.runFor(1000);
    boards.ensemble.board(3).transferLeadership();
    await assertAllServe(boards);
  });
}

it('a restarted server joins although it cannot hear one follower of its leader', async () => {
  const boards = await start(3, 'dropped', []);
  const { ensemble } = boards;
  ensemble.network.blockPort(ensemble.board(2).host, ELECTION_PORT, 'dropped');
  ensemble.board(1).kill();
  await boards.runFor(1000);
  ensemble.board(1).start();
  await assertAllServe(boards);
});

it('a leader that keeps a member out retries a failed transfer ever less often', async (t) => {
  const boards = new Boards(3);
  const { ensemble } = boards;
  for (const board of ensemble.boards) {
    board.stats = parseServerStats({ version: '0.7.0' });
    board.start();
  }
  await assertAllServe(boards, 3000);
  const leader = ensemble.board(3).peer ?? assert.fail();
  const { mock } = t.mock.method(leader, 'transferLeadership', () => undefined);
  block(boards, 3, 'refused');
  ensemble.board(1).kill();
  await boards.runFor(120_000);
  assert.equal(mock.callCount(), 4);
});
