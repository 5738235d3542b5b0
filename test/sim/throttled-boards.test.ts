/** Complete servers whose fault policies come from the kernel files of different boards. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { BoardSensors } from '../../node/common/signals/board.ts';
import { DEFAULT_FAULT_RULES } from '../../node/common/signals/fault-rules.ts';
import { type BoardKind, BoardTree, zone } from '../helpers/boards/board-tree.ts';
import { ManualTimers } from '../helpers/sim/manual-clock.ts';
import { Boards } from './boards.ts';

async function startThree(kind: BoardKind, files = {}): Promise<Boards> {
  const tree = new BoardTree(kind);
  tree.putAll(files);
  const options = { rules: DEFAULT_FAULT_RULES, timers: new ManualTimers(), device: null };
  const { policy } = await BoardSensors.open({ ...options, root: tree.root });
  tree.remove();
  const boards = new Boards(3);
  for (const board of boards.ensemble.boards) {
    board.sensors.policyOptions = policy.options;
    board.start();
  }
  await boards.runFor(5000);
  return boards;
}

describe('three boards that all throttle keep their quorum', () => {
  const NARROW = zone(0, 'cpu-thermal', 50, ['passive 85', 'critical 90']);
  for (const [name, kind, files] of [
    ['mainline Pis', 'mainlinePi', {}],
    ['RK3588 boards', 'rk3588', {}],
    ['Odroid N2 boards', 'odroidN2', {}],
    ['boards that throttle 5 °C below their shutdown', 'noZones', NARROW],
  ] as const) {
    it(name, async () => {
      const boards = await startThree(kind, files);
      const all = boards.ensemble.boards;
      for (const board of all) board.setTemperature(87);
      // Only the Pis are hot enough to ask for a halt, which takes a minute.
      await boards.runFor(kind === 'mainlinePi' ? 70_000 : 5000);
      const halts = all.flatMap((board) => board.halts);
      assert.deepEqual([halts, all.filter(({ isServing }) => isServing).length], [[], 3]);
    });
  }
});

it('an RK3588 leader transfers leadership at 90 °C, and halts at 112 °C', async () => {
  const boards = await startThree('rk3588');
  const { ensemble } = boards;
  const hot = ensemble.leader;
  assert.ok(hot !== undefined);
  hot.setTemperature(90);
  await boards.runFor(20_000);
  const view = ensemble.leader?.peer?.boards.view().boards.find(({ sid }) => sid === hot.sid);
  assert.deepEqual([view?.role, view?.health, view?.celsius], ['following', 'degraded', 90]);
  hot.setTemperature(112);
  await boards.runFor(5000);
  assert.match(hot.halts[0]?.reason ?? '', /112 °C, close to the board's thermal shutdown/);
});
