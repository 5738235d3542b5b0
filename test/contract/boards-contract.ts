/** Contract tests for all kinds of lab boards. They need three boards and switch only board 3. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { it } from 'node:test';
import { type Boards, BoardsError } from '../../node/tools/lab/boards/boards.ts';
import type { Fault } from '../../node/tools/lab/boards/faults.ts';
import {
  awaitLeader,
  boardOf,
  sendFourLetterWord,
  WAIT_MS,
  withFault,
} from '../helpers/lab/lab-boards.ts';
import { RawSocket } from '../helpers/net/raw-sockets.ts';
import { until } from '../helpers/system/processes.ts';

const sids = [3];

/** `whileOff` runs additional checks while board 3 has no power. */
export function boardsContract(getBoards: () => Boards, whileOff?: () => Promise<void>): void {
  it('a power cut silences a board, closing no socket, until all cuts are undone', async () => {
    const boards = getBoards();
    await awaitLeader(boards);
    const idleSocket = new RawSocket(net.connect(boardOf(boards, 3).client));
    await once(idleSocket.socket, 'connect');
    await awaitLeader(boards);
    const beforeMs = performance.now();
    const first = await boards.inject({ kind: 'power', sids });
    assert.ok(beforeMs <= first.requestedMs && first.requestedMs <= first.atMs);
    assert.ok(first.atMs <= performance.now());
    await withFault(boards, { kind: 'power', sids }, async () => {
      assert.equal(await first.undo(), await first.undo());
      await awaitLeader(boards, [1, 2]);
      assert.equal(await sendFourLetterWord(boards, 3), '');
      assert.equal(idleSocket.isEnded || idleSocket.isClosed, false);
      await whileOff?.();
    });
    await awaitLeader(boards);
    idleSocket.write('srvr');
    await until('the old connection to end', WAIT_MS, () => idleSocket.isClosed);
    assert.equal(idleSocket.received.length, 0);
  });

  const faults: readonly (readonly [Fault, answer: RegExp])[] = [
    [{ kind: 'cable', sids }, /^$/],
    [{ kind: 'hang', sids }, /^$/],
    [{ kind: 'partition', groups: [[1, 2], sids] }, /not currently serving/],
    [{ kind: 'oneWay', from: [1, 2], to: sids }, /not currently serving/],
  ];
  for (const [fault, expectedResponse] of faults) {
    it(`${fault.kind}: takes a board down until undone, or is rejected with a reason`, async () => {
      const boards = getBoards();
      const support = boards.support(fault);
      if (support.level === 'none') {
        assert.equal(boards.kind, 'real');
        return await assert.rejects(boards.inject(fault), new BoardsError(support.reason));
      }
      await awaitLeader(boards);
      await withFault(boards, fault, async () => {
        await until('board 3 to leave the ensemble', WAIT_MS, async () => {
          const view = await sendFourLetterWord(boards, await awaitLeader(boards, [1, 2]), 'brds');
          const isReportedMissing = view !== '' && JSON.parse(view).boards[2].role !== 'following';
          return isReportedMissing && expectedResponse.test(await sendFourLetterWord(boards, 3));
        });
      });
      await awaitLeader(boards);
    });
  }

  it('rejects a board that does not exist', async () => {
    await assert.rejects(getBoards().inject({ kind: 'power', sids: [7] }), /there is no board 7/);
  });
}
