/**
 * Tests the lab with relays: `picket power` on board 1 switches board 3 through the supervisor
 * firmware. With `--all`, runs are interrupted in every way, and all relays must be on afterward.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import type { Boards } from '../../../../node/tools/lab/boards/boards.ts';
import { openBoards } from '../../../../node/tools/lab/boards/open-boards.ts';
import { boardsContract } from '../../../contract/boards-contract.ts';
import { Program } from '../../../helpers/system/processes.ts';
import { defineKillTests, type Subject } from '../../lab/killed/killed-runs.ts';
import { Scratch } from '../../lab/killed/scratch.ts';
import { SupervisedBoards } from './boards.ts';
import { namespacesSkipReason, rerunInNamespaces } from './namespaces.ts';

/** The error from the lab's own quorum check, made before any command reaches the host agent. */
const QUORUM_REFUSAL = /refuses to break the quorum: omit --power/;

function defineTests(): void {
  let ensemble: SupervisedBoards;
  let boards: Boards;
  const addresses = (): string => ensemble.boards.map(({ address }) => address).join();
  const open = (powerConfig: string): Promise<Boards> => {
    const real = { from: { addresses: addresses() }, switching: { powerConfig }, labZnode: '/own' };
    return openBoards({ kind: 'real', layout: { boards: [] }, real });
  };
  before(async () => {
    ensemble = await SupervisedBoards.start({ unwired: 2 });
    boards = await open(ensemble.board(1).configFile);
  });
  after(async () => {
    await boards?.close();
    await ensemble.stop();
  });

  it("refuses to switch its own board, a majority, or another ensemble's relays", async () => {
    await assert.rejects(boards.inject({ kind: 'power', sids: [1] }), /itself runs on board 1/);
    await assert.rejects(boards.inject({ kind: 'power', sids: [2, 3] }), QUORUM_REFUSAL);
    const { configFile } = ensemble.board(1);
    const text = fs.readFileSync(configFile, 'utf8');
    for (const other of [
      text.replace('.13:', '.14:'),
      text.replaceAll('2181', '2182'),
      text.replace(/^(server|picket\.power)\.3=.*/gm, ''),
    ]) {
      fs.writeFileSync(`${configFile}.2`, other);
      await assert.rejects(
        open(`${configFile}.2`).then((opened) => opened.close()),
        /belongs to a different ensemble/,
      );
    }
  });

  it('refuses a board without a relay', async (t) => {
    await assert.rejects(
      boards.inject({ kind: 'power', sids: [2] }),
      /no host agent can reach a relay for board 2: see/,
    );
    const scratch = new Scratch();
    t.after(() => scratch.remove());
    const args = scratch.command(['unplug board 2 for 1s'], subject.flags());
    const lab = new Program(process.execPath, args, scratch);
    await lab.exited;
    assert.match(lab.output, /No host agent can reach a relay for board 2/);
  });

  it('does not cut the power for a cable fault or a graceful stop', async () => {
    for (const kind of ['cable', 'stop'] as const)
      await assert.rejects(boards.inject({ kind, sids: [3] }), /a relay can only cut the power/);
  });

  boardsContract(
    () => boards,
    () => assert.rejects(boards.inject({ kind: 'power', sids: [2] }), QUORUM_REFUSAL),
  );

  const subject: Subject = {
    flags: () => [
      '--boards=real',
      `--addresses=${addresses()}`,
      `--power=${ensemble.board(1).configFile}`,
    ],
    steps: ['unplug board 3 for 300ms'],
    lastingFault: 'unplug board 3',
    isFaultActive: () => ensemble.supervisor.relayOf(3) === 'off',
    repairText: /Switched on: the relay of board 3/,
    verifyCleanup: async () => {
      await ensemble.awaitEnsemble();
      for (const { sid } of ensemble.boards) assert.equal(ensemble.supervisor.relayOf(sid), 'on');
    },
  };
  describe('interrupted runs', () => {
    defineKillTests(subject, process.argv.includes('--all') ? 'all' : 'few');
  });
}

const missingReason = namespacesSkipReason();
if (missingReason !== undefined) throw new Error(`not on this machine: ${missingReason}`);
const code = await rerunInNamespaces(import.meta.filename, process.argv.slice(2));
if (code === null) describe('the lab on real boards with relays', defineTests);
else process.exitCode = code;
