/** Lab tests that need root or the supervisor firmware. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { PICKET_MAIN } from '../../../node/tools/lab/boards/commands.ts';
import { openLocal } from '../../../node/tools/lab/boards/local/open-local.ts';
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { localBoardsContract } from '../../contract/local-boards-contract.ts';
import { awaitLeader, WAIT_MS, withClient } from '../../helpers/lab/lab-boards.ts';
import { Program, run, until } from '../../helpers/system/processes.ts';
import { tryCommand } from '../../helpers/system/system-commands.ts';
import { namespacesSkipReason as supervisorMissing } from '../boards/supervised/namespaces.ts';
import { defineKillTests, localSubject } from './killed/killed-runs.ts';
import { runChecked } from './virtual/checked-run.ts';

const RELAY_SUITE = path.join(import.meta.dirname, '../boards/supervised/lab.js');
const { PICKET_REQUIRE_INTEROP } = process.env;

function skipReason(missing: string | undefined): string | false {
  return PICKET_REQUIRE_INTEROP !== '1' && (missing ?? false);
}

/** Leaves no free block. Returns the file that takes the space. */
function fillCard(dataDir: string): string {
  const filler = path.join(dataDir, '../filler');
  const { bavail, bsize } = fs.statfsSync(dataDir);
  tryCommand('fallocate', '-l', `${Math.max(1, bavail - 64) * bsize}`, filler);
  assert.throws(() => {
    for (;;) fs.appendFileSync(filler, Buffer.alloc(bsize));
  }, /ENOSPC/);
  return filler;
}

// These tests mostly wait, but too many servers that start at once starve each other.
describe('boards that need root', {
  concurrency: os.availableParallelism(),
  skip: skipReason(virtualUnavailableReason()),
}, () => {
  it('real servers keep their guarantees under each fault', { timeout: 300_000 }, async () => {
    const { exits } = await runChecked('each-fault', 1);
    for (const exit of ['SIGKILL', ExitCode.ok, ExitCode.failStop, ExitCode.journalIo])
      assert.ok(exits.includes(exit), `${exit} is not among ${exits}`);
  });

  // The lab has no step for this fault.
  it('a leader whose ext4 card is full exits, and loses no write', async (t) => {
    const exits: (number | string)[] = [];
    const boards = await openLocal({
      kind: 'virtual',
      layout: { boards: [{}, {}, {}], config: { 'picket.journal.segmentBytes': '65536' } },
      onEvent: (event) => event.type === 'ended' && exits.push(event.how),
    });
    t.after(() => boards.close());
    await boards.start();
    const leader = boards.board(await awaitLeader(boards));
    const acknowledged: string[] = [];
    let filler = '';
    await withClient(leader, async (client) => {
      acknowledged.push(await client.create('/before', ''));
      filler = fillCard(leader.dataDir);
      await assert.rejects(async () => {
        for (let i = 0; i < 1000; i += 1)
          acknowledged.push(await client.create(`/n${i}`, randomBytes(10_000)));
      });
    });
    const exit = await until('the leader to exit', WAIT_MS, () => exits[0]);
    assert.ok(exit === ExitCode.journalIo || exit === ExitCode.snapshotIo, `exit ${exit}`);
    fs.rmSync(filler);
    await boards.start();
    await awaitLeader(boards);
    for (const board of boards.all) {
      await withClient(board, async (client) => {
        for (const name of acknowledged) assert.ok(await client.exists(name), name);
      });
    }
  });

  localBoardsContract('virtual');
  describe('the cleanup after a killed run', () => defineKillTests(localSubject('virtual'), 'few'));

  it('lists the packages that provide missing programs', async () => {
    const args = [PICKET_MAIN, 'lab', 'run', 'leader-unplugged', '--boards', 'virtual'];
    const lab = new Program(process.execPath, args, { env: { PATH: import.meta.dirname } });
    assert.equal((await lab.exited).code, 2);
    assert.match(lab.output, /need ip, nft, .*: apt-get install iproute2 nftables util-linux/);
  });

  it('physical boards can be controlled through relays', {
    skip: skipReason(supervisorMissing()),
  }, async () => {
    // Unset NODE_TEST_CONTEXT, or the child would report in the test runner's binary format.
    const args = ['-u', 'NODE_TEST_CONTEXT', process.execPath, RELAY_SUITE];
    assert.match(await run('env', args, { timeoutMs: 300_000 }), /fail 0/);
  });
});
