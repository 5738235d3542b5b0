/**
 * Runs a short playbook trial from test/provisioning/trials. `npm run suite -- provisioning` runs
 * all of them.
 */
import { test } from 'node:test';
import { rigSkipReason, runTrial } from './rig/run-trial.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP !== '1' && (rigSkipReason() ?? false);

test('the trial roles passes on virtual boards', { skip }, async () => {
  await runTrial('roles');
});
