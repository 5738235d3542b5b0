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

function findBoard(view: EnsembleView, { sid }: SimBoard): BoardView {
  const board = view.boards.find((other) => other.sid === sid);
  assert.ok(board !== undefined);
  return board;
}

function spareFlags({ boards }: EnsembleView): (boolean | null)[] {
  return boards.map(({ isSpare }) => isSpare);
}

/** Starts three boards and runs them for `afterMs`. */
async function startBoards(afterMs: number) {
  const boards = new Boards(3);
  const all = boards.ensemble.boards;
  for (const board of all) board.start();
  await boards.runFor(afterMs);
  const { leader } = boards.ensemble;
  const [missingBoard, viewer] = all.filter((board) => board !== leader);
  assert.ok(leader !== undefined && missingBoard !== undefined && viewer !== undefined);
  return { boards, leader, gone: missingBoard, asked: viewer };
}

// Try two times, so that at least one is long before the next periodic board report.
for (const afterMs of [5000, 7500]) {
  it(`a follower soon reports a missing board, ${afterMs} ms after the start`, async () => {
    const { boards, leader, gone: missingBoard, asked: viewer } = await startBoards(afterMs);
    assert.equal(viewOf(viewer).mayFail, 1);
    assert.deepEqual(spareFlags(viewOf(viewer)), [true, true, true]);
    assert.deepEqual(viewer.peer?.boards.incarnations, leader.peer?.boards.incarnations);
    assert.equal(leader.peer?.boards.incarnations.size, 3, 'each server has reported its boot id');
    missingBoard.cutPower();
    while (findBoard(viewOf(leader), missingBoard).role !== 'offline') await boards.runFor(100);
    await boards.runFor(1500);
    assert.deepEqual(
      [viewOf(viewer).mayFail, findBoard(viewOf(viewer), missingBoard).role],
      [0, 'offline'],
    );
    const missing = viewOf(viewer).boards.map(({ sid }) => sid === missingBoard.sid);
    assert.deepEqual(
      spareFlags(viewOf(viewer)),
      missing,
      'only the missing board is safe to take down',
    );
  });
}

it('an unplugged board is reported offline long before its link times out', async () => {
  const { boards, leader, gone: missingBoard, asked: viewer } = await startBoards(5000);
  const { network } = boards.ensemble;
  for (const other of [leader, viewer]) {
    network.cut(missingBoard.host, other.host);
    network.cut(other.host, missingBoard.host);
  }
  await boards.runFor(800);
  assert.deepEqual(spareFlags(viewOf(leader)), [
    missingBoard.sid === 1,
    missingBoard.sid === 2,
    false,
  ]);
  assert.deepEqual(
    [viewOf(leader).mayFail, findBoard(viewOf(leader), missingBoard).role],
    [0, 'offline'],
  );
});

it('all servers agree that a board is offline, and since when', async () => {
  const { boards, leader, gone: missingBoard, asked: viewer } = await startBoards(5000);
  missingBoard.failStop();
  missingBoard.cutPower();
  await boards.runFor(4200);
  const [one, other] = [leader, viewer].map((board) => findBoard(viewOf(board), missingBoard));
  assert.deepEqual([one?.role, other?.role], ['offline', 'offline']);
  const apartMs = Math.abs((one?.sinceMs ?? 0) - (other?.sinceMs ?? 0));
  assert.ok(apartMs < 50, `${apartMs} ms apart`);
});

it('a new leader learns why a board failed from a server that received its dying gasp', async () => {
  const { boards, leader, gone: missingBoard, asked: viewer } = await startBoards(5000);
  assert.equal(leader.sid, 3, 'with equal histories the highest sid leads');
  missingBoard.failStop();
  await boards.runFor(100);
  missingBoard.cutPower();
  leader.cutPower();
  leader.start();
  while (leader.peer?.role !== 'leading') await boards.runFor(100);
  await boards.runFor(2000);
  for (const board of [leader, viewer]) {
    const { role, health, reason } = findBoard(viewOf(board), missingBoard);
    assert.deepEqual([role, health], ['offline', 'failed']);
    assert.notEqual(reason, '');
  }
});

it("a follower keeps its leader's failure reason while there is no new leader", async () => {
  const { boards, leader, gone: missingBoard, asked: viewer } = await startBoards(5000);
  missingBoard.cutPower();
  leader.failStop();
  await boards.runFor(500);
  const view = viewOf(viewer);
  const { health, reason, sinceMs } = findBoard(view, leader);
  assert.deepEqual([view.leaderSid, health], [null, 'failed']);
  assert.notEqual(reason, '');
  assert.notEqual(sinceMs, null);
});
