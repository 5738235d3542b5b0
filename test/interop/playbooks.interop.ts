/**
 * Runs the short playbook tests from test/provisioning/trials. `npm run suite -- provisioning` also
 * runs the long ones.
 */
import { describe, test } from 'node:test';
import { rigSkipReason, runTrial } from '../provisioning/rig/run-trial.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP !== '1' && (rigSkipReason() ?? false);

describe('on virtual boards', { skip, concurrency: 2 }, () => {
  for (const trial of ['first-year', 'roles']) {
    test(`the trial ${trial} passes`, async () => {
      await runTrial(trial);
    });
  }
});
