/**
 * Every Curator (Java) recipe, on one and three Picket servers and on ZooKeeper as the control.
 * Also kills the process that holds the locks.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import {
  interopTest,
  interopTestOnEach,
  startThree,
  withEnsemble,
} from '../../helpers/interop/harness.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { CURATOR_OPTIONS, parseChecks, startCurator } from './curator.ts';

const TIMEOUT_MS = 150_000;
/** Rounds per process in Processes.java. */
const ROUNDS = 25;

/** The first target's results, which the others must match. */
let expected: string[] | undefined;

interopTestOnEach(
  'Curator: every recipe',
  ['curator'],
  async (ensemble) => {
    const program = await startCurator('Recipes', [ensemble.connectString, '/recipes']);
    const checks = parseChecks(await program.awaitSuccess(TIMEOUT_MS));
    expected ??= checks;
    assert.deepEqual(checks, expected);
    assert.ok(checks.length > 80, `only ${checks.length} checks`);
  },
  CURATOR_OPTIONS,
);

interopTest(
  'Curator: a second process takes over when the lock holder is killed',
  ['curator'],
  () =>
    withEnsemble(startThree(CURATOR_OPTIONS), async (ensemble) => {
      const dir = tempDir();
      const file = path.join(dir, 'number');
      fs.writeFileSync(file, '0');
      const args = [ensemble.connectString, '/processes', file];
      const flags = ['-DsessionMs=5000'];
      const holder = await startCurator('Processes', ['holder', ...args], flags);
      const successor = await startCurator('Processes', ['heir', ...args], flags);
      await holder.waitFor(/^HELD$/m, TIMEOUT_MS);
      await successor.waitFor(/^CONTENDED$/m, TIMEOUT_MS);
      assert.equal(
        fs.readFileSync(file, 'utf8'),
        String(2 * ROUNDS),
        'the lock was held by one process at a time',
      );
      successor.write('held\n');
      await successor.waitFor(/^WAITING$/m, TIMEOUT_MS);
      await holder.stop('SIGKILL');
      const checks = parseChecks(await successor.awaitSuccess(TIMEOUT_MS));
      assert.equal(checks.length, 6, checks.join('\n'));
    }),
);
