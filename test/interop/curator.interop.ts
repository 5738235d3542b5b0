/**
 * Every Curator (Java) recipe, on one and three Picket servers and on ZooKeeper as the control.
 * Also kills the process that holds the locks.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { checksOf, curator, FOR_CURATOR } from './curator.ts';
import {
  interopTest,
  interopTestOnEach,
  startThree,
  withEnsemble,
  withTempDir,
} from './harness.ts';

const TIMEOUT_MS = 150_000;
/** Rounds per process in Processes.java. */
const ROUNDS = 25;

/** The first target's results, which the others must match. */
let expected: string[] | undefined;

interopTestOnEach(
  'Curator: every recipe',
  ['curator'],
  async (ensemble) => {
    const program = await curator('Recipes', [ensemble.connectString, '/recipes']);
    const checks = checksOf(await program.succeeded(TIMEOUT_MS));
    expected ??= checks;
    assert.deepEqual(checks, expected);
    assert.ok(checks.length > 80, `only ${checks.length} checks`);
  },
  FOR_CURATOR,
);

interopTest('Curator: two processes, and the owner is killed', ['curator'], () =>
  withTempDir((dir) =>
    withEnsemble(startThree(FOR_CURATOR), async (ensemble) => {
      const file = path.join(dir, 'number');
      fs.writeFileSync(file, '0');
      const args = [ensemble.connectString, '/processes', file];
      const flags = ['-DsessionMs=5000'];
      const holder = await curator('Processes', ['holder', ...args], flags);
      const heir = await curator('Processes', ['heir', ...args], flags);
      await holder.waitFor(/^HELD$/m, TIMEOUT_MS);
      await heir.waitFor(/^CONTENDED$/m, TIMEOUT_MS);
      assert.equal(
        fs.readFileSync(file, 'utf8'),
        String(2 * ROUNDS),
        'the lock was held by one process at a time',
      );
      heir.write('held\n');
      await heir.waitFor(/^WAITING$/m, TIMEOUT_MS);
      await holder.stop('SIGKILL');
      const checks = checksOf(await heir.succeeded(TIMEOUT_MS));
      assert.equal(checks.length, 6, checks.join('\n'));
    }),
  ),
);
