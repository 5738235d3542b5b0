/** Lab tests that need root or the supervisor firmware. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import { PICKET_MAIN } from '../../node/lab/boards/commands.ts';
import { virtualMissing } from '../../node/lab/boards/virtual/requirements.ts';
import { localBoardsContract } from '../contract/local-boards-contract.ts';
import { Program, run } from '../helpers/system/processes.ts';
import { killedRuns, localSubject } from '../lab/killed/killed-runs.ts';
import { eachFaultOnce, KINDS } from '../lab/lab-plan.ts';
import { runPlan } from '../lab/lab-run.ts';
import { missing as supervisorMissing } from '../supervised/namespaces.ts';

const BY_RELAYS = path.join(import.meta.dirname, '../supervised/lab.js');
const { PICKET_REQUIRE_INTEROP } = process.env;

function skipFor(missing: string | undefined): string | false {
  return PICKET_REQUIRE_INTEROP !== '1' && (missing ?? false);
}

// These tests mostly wait, so they run concurrently.
describe('boards that need root', { concurrency: true, skip: skipFor(virtualMissing()) }, () => {
  it('real servers keep their guarantees under each fault', { timeout: 300_000 }, async () => {
    const output = await runPlan(eachFaultOnce(1));
    // Every fault was injected, and the servers exited with the expected codes.
    for (const kind of KINDS) assert.match(output, new RegExp(`\\b${kind} 1\\b`), output);
    const ends = output.slice(output.indexOf('; exits'));
    for (const end of ['SIGKILL', '0', '21', '26']) {
      assert.match(ends, new RegExp(`[: ]${end}\\b`), output);
    }
  });

  localBoardsContract('virtual');
  describe('the cleanup after a killed run', () => killedRuns(localSubject('virtual'), 'few'));

  it('lists the packages that provide missing programs', async () => {
    const args = [PICKET_MAIN, 'lab', 'run', 'leader-unplugged', '--boards', 'virtual'];
    const lab = new Program(process.execPath, args, { env: { PATH: import.meta.dirname } });
    assert.equal((await lab.ended).code, 2);
    assert.match(lab.output, /need ip, nft, .*: apt-get install iproute2 nftables util-linux/);
  });

  it('physical boards can be controlled through relays', {
    skip: skipFor(supervisorMissing()),
  }, async () => {
    // With this variable set, the child would report in the test runner's binary format.
    const args = ['-u', 'NODE_TEST_CONTEXT', process.execPath, BY_RELAYS];
    assert.match(await run('env', args, { timeoutMs: 300_000 }), /fail 0/);
  });
});
