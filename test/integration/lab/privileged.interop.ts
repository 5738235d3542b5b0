/** Lab tests that need root or the supervisor firmware. */
import assert from 'node:assert/strict';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { PICKET_MAIN } from '../../../node/lab/boards/commands.ts';
import { virtualUnavailableReason } from '../../../node/lab/boards/virtual/requirements.ts';
import { localBoardsContract } from '../../contract/local-boards-contract.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { namespacesSkipReason as supervisorMissing } from '../boards/supervised/namespaces.ts';
import { defineKillTests, localSubject } from './killed/killed-runs.ts';
import { generateEachFaultPlan, LAB_FAULT_KINDS } from './random-faults/lab-plan.ts';
import { runPlan } from './random-faults/lab-run.ts';

const RELAY_SUITE = path.join(import.meta.dirname, '../boards/supervised/lab.js');
const { PICKET_REQUIRE_INTEROP } = process.env;

function skipReason(missing: string | undefined): string | false {
  return PICKET_REQUIRE_INTEROP !== '1' && (missing ?? false);
}

// These tests mostly wait, but too many servers that start at once starve each other.
describe('boards that need root', {
  concurrency: os.availableParallelism(),
  skip: skipReason(virtualUnavailableReason()),
}, () => {
  it('real servers keep their guarantees under each fault', { timeout: 300_000 }, async () => {
    const output = await runPlan(generateEachFaultPlan(1));
    // Every fault was injected, and the servers exited with the expected codes.
    for (const kind of LAB_FAULT_KINDS) assert.match(output, new RegExp(`\\b${kind} 1\\b`), output);
    const exits = output.slice(output.indexOf('; exits'));
    for (const exit of ['SIGKILL', '0', '21', '26']) {
      assert.match(exits, new RegExp(`[: ]${exit}\\b`), output);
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
