/** What the other servers report about a missing board, and how soon. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { BoardView, EnsembleView } from '../../node/core/boards/board-report.ts';
import { Boards } from './boards.ts';
import type { SimBoard } from './world/sim-board.ts';

function viewOf({ peer, sid }: SimBoard): EnsembleView {
  assert.ok(peer !== null, `server ${sid} is running`);
  return peer.boards.view();
}

function boardIn(view: EnsembleView, { sid }: SimBoard): BoardView {
  const board = view.boards.find((other) => other.sid === sid);
  assert.ok(board !== undefined);
  return board;
}

function spareIn({ boards }: EnsembleView): (boolean | null)[] {
  return boards.map(({ isSpare }) => isSpare);
}

/** Starts three boards and runs them for `afterMs`. */
async function runningBoards(afterMs: number) {
  const boards = new Boards(3);
  const all = boards.ensemble.boards;
  for (const board of all) board.start();
  await boards.runFor(afterMs);
  const { leader } = boards.ensemble;
  const [gone, viewer] = all.filter((board) => board !== leader);
  assert.ok(leader !== undefined && gone !== undefined && viewer !== undefined);
  return { boards, leader, gone, asked: viewer };
}

// Reports are periodic; at least one of these two times is long before the next report.
for (const afterMs of [5000, 7500]) {
  it(`a follower soon reports a missing board, ${afterMs} ms after the start`, async () => {
    const { boards, leader, gone, asked: viewer } = await runningBoards(afterMs);
    assert.equal(viewOf(viewer).mayFail, 1);
    assert.deepEqual(spareIn(viewOf(viewer)), [true, true, true]);
    assert.deepEqual(viewer.peer?.boards.incarnations, leader.peer?.boards.incarnations);
    assert.equal(leader.peer?.boards.incarnations.size, 3, 'each server has reported its boot id');
    gone.cutPower();
    while (boardIn(viewOf(leader), gone).role !== 'offline') await boards.runFor(100);
    await boards.runFor(1500);
    assert.deepEqual([viewOf(viewer).mayFail, boardIn(viewOf(viewer), gone).role], [0, 'offline']);
    const missing = viewOf(viewer).boards.map(({ sid }) => sid === gone.sid);
    assert.deepEqual(
      spareIn(viewOf(viewer)),
      missing,
      'only the missing board is safe to take down',
    );
  });
}

it('an unplugged board is reported offline long before its link times out', async () => {
  const { boards, leader, gone, asked: viewer } = await runningBoards(5000);
  const { network } = boards.ensemble;
  for (const other of [leader, viewer]) {
    network.cut(gone.host, other.host);
    network.cut(other.host, gone.host);
  }
  await boards.runFor(800);
  assert.deepEqual(spareIn(viewOf(leader)), [gone.sid === 1, gone.sid === 2, false]);
  assert.deepEqual([viewOf(leader).mayFail, boardIn(viewOf(leader), gone).role], [0, 'offline']);
});

it('all servers agree that a board is offline, and since when', async () => {
  const { boards, leader, gone, asked: viewer } = await runningBoards(5000);
  gone.failStop();
  gone.cutPower();
  await boards.runFor(4200);
  const [one, other] = [leader, viewer].map((board) => boardIn(viewOf(board), gone));
  assert.deepEqual([one?.role, other?.role], ['offline', 'offline']);
  const apartMs = Math.abs((one?.sinceMs ?? 0) - (other?.sinceMs ?? 0));
  assert.ok(apartMs < 50, `${apartMs} ms apart`);
});

it('a new leader learns why a board failed from a server that received its dying gasp', async () => {
  const { boards, leader, gone, asked: viewer } = await runningBoards(5000);
  assert.equal(leader.sid, 3, 'with equal histories the highest sid leads');
  gone.failStop();
  await boards.runFor(100);
  gone.cutPower();
  leader.cutPower();
  leader.start();
  while (leader.peer?.role !== 'leading') await boards.runFor(100);
  await boards.runFor(2000);
  for (const board of [leader, viewer]) {
    const { role, health, reason } = boardIn(viewOf(board), gone);
    assert.deepEqual([role, health], ['offline', 'failed']);
    assert.notEqual(reason, '');
  }
});

it("a follower keeps its leader's failure reason while there is no new leader", async () => {
  const { boards, leader, gone, asked: viewer } = await runningBoards(5000);
  gone.cutPower();
  leader.failStop();
  await boards.runFor(500);
  const view = viewOf(viewer);
  const { health, reason, sinceMs } = boardIn(view, leader);
  assert.deepEqual([view.leaderSid, health], [null, 'failed']);
  assert.notEqual(reason, '');
  assert.notEqual(sinceMs, null);
});
