/** Cuts a board's power at the worst moment of a playbook: while its server is stopped. */
import assert from 'node:assert/strict';
import { until } from '../helpers/system/processes.ts';
import type { Load } from './load.ts';
import { type Site, WAIT_MS } from './site.ts';

export interface PowerCut {
  readonly playbook: string;
  readonly args?: readonly string[];
  /** Which board loses power: 1 is the first board that the playbook takes down. */
  readonly turn: number;
  /** Also cut the power of the leader among boards 1 to 5. */
  readonly withLeader?: boolean;
}

/**
 * Runs a playbook and cuts the power midway. That run must fail with the ensemble still serving,
 * and the next run must succeed.
 */
export async function playThroughPowerCut(site: Site, load: Load, cut: PowerCut): Promise<void> {
  const { playbook, args = [], turn, withLeader = false } = cut;
  const play = site.startPlay(playbook, [...args, '-e', 'picket_timeout=25']);
  let finalOutput: string | undefined;
  void play.done.then(({ output }) => {
    finalOutput = output;
  });
  const board = await until(`turn ${turn}`, 10 * WAIT_MS, () => {
    assert.equal(finalOutput, undefined);
    return site.takenDown[turn - 1];
  });
  await until(`${board.name} to stop`, WAIT_MS, async () => !(await site.report(board)));
  await board.cutPower();
  const others = site.rig.boards.slice(0, 5).filter((each) => each !== board);
  const secondVictim = withLeader ? await site.leader(others) : undefined;
  await secondVictim?.cutPower();
  await load.waitForProgress();
  const { code, output } = await play.done;
  assert.notEqual(code, 0, output);
  assert.equal(site.takenDown.length, turn, output);
  await load.waitForProgress();
  await Promise.all([board.powerOn(), secondVictim?.powerOn()]);
  await site.play(playbook, ...args);
}
