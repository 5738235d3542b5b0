/**
 * The lab with relays: `picket power` on board 1 has the supervisor's firmware switch
 * board 3. With `--all`, runs are cut off in every way, and each relay must be on afterwards.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import type { Boards } from '../../node/lab/boards/boards.ts';
import { openBoards } from '../../node/lab/boards/open-boards.ts';
import { boardsContract } from '../contract/boards-contract.ts';
import { killedRuns, type Subject } from '../lab/killed/killed-runs.ts';
import { SupervisedBoards } from './boards.ts';
import { enter, missing } from './space.ts';

/** The lab's own refusal, which comes before any order to the host. */
const KEEPS_MAJORITY = /does not take the majority away: run it by hand/;

function trials(): void {
  let desk: SupervisedBoards;
  let boards: Boards;
  const addresses = (): string => desk.boards.map(({ address }) => address).join();
  const open = (powerConfig: string): Promise<Boards> => {
    const real = { from: { addresses: addresses() }, switching: { powerConfig }, ownZnode: '/own' };
    return openBoards({ kind: 'real', layout: { boards: [] }, real });
  };
  before(async () => {
    desk = await SupervisedBoards.start({ unwired: 2 });
    boards = await open(desk.board(1).configFile);
  });
  after(async () => {
    await boards?.close();
    await desk.stop();
  });

  it('switches neither its own board, nor a majority, nor the relays of another ensemble', async () => {
    await assert.rejects(boards.inject({ kind: 'power', sids: [1] }), /itself runs on board 1/);
    await assert.rejects(boards.inject({ kind: 'power', sids: [2, 3] }), KEEPS_MAJORITY);
    const { configFile } = desk.board(1);
    const text = fs.readFileSync(configFile, 'utf8');
    for (const other of [
      text.replace('.13:', '.14:'),
      text.replaceAll('2181', '2182'),
      text.replace(/^(server|picket\.power)\.3=.*/gm, ''),
    ]) {
      fs.writeFileSync(`${configFile}.2`, other);
      await assert.rejects(
        open(`${configFile}.2`).then((opened) => opened.close()),
        /of another ensemble/,
      );
    }
  });

  it('refuses a board without a relay', async () => {
    await assert.rejects(
      boards.inject({ kind: 'power', sids: [2] }),
      /no host reaches a relay of board 2: see/,
    );
  });

  it('does not cut the power where a cable or an orderly stop is asked for', async () => {
    for (const kind of ['cable', 'stop'] as const)
      await assert.rejects(boards.inject({ kind, sids: [3] }), /a relay only cuts the power/);
  });

  boardsContract(
    () => boards,
    () => assert.rejects(boards.inject({ kind: 'power', sids: [2] }), KEEPS_MAJORITY),
  );

  // On a busy machine the simulated chip's clock falls behind, until it refuses every order as too
  // far ahead. After a reset the hosts read its clock anew.
  const resetClock = (): void => desk.supervisor.pressReset();

  const subject: Subject = {
    flags: () => [
      '--boards=real',
      `--addresses=${addresses()}`,
      `--power=${desk.board(1).configFile}`,
    ],
    steps: ['unplug board 3 for 300ms'],
    lasting: 'unplug board 3',
    hasStruck: () => desk.supervisor.relayOf(3) === 'off',
    repairText: /Switched on: the relay of board 3/,
    afterwards: async () => {
      await desk.together();
      for (const { sid } of desk.boards) assert.equal(desk.supervisor.relayOf(sid), 'on');
      resetClock();
    },
  };
  describe('runs that are cut off', () => {
    before(resetClock);
    killedRuns(subject, process.argv.includes('--all') ? 'all' : 'few');
  });
}

const lack = missing();
if (lack !== undefined) throw new Error(`not on this machine: ${lack}`);
const code = await enter(import.meta.filename, process.argv.slice(2));
if (code === null) describe('real boards, by relays', trials);
else process.exitCode = code;
