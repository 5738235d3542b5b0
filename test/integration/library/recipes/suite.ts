/** Declares one test for each fault. They share an ensemble and its workers. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { hasShippedTimeouts } from '../../../helpers/servers/timeouts.ts';
import { FAULTS } from './faults.ts';
import { type ServerKind, type Site, startSite, Trial } from './trial.ts';

export function testRecipesUnderFaults(kind: ServerKind): void {
  const { PICKET_SEED } = process.env;
  const seed = Number(PICKET_SEED ?? Date.now() % 1_000_000);
  let site: Site | undefined;
  let trial: Trial | undefined;
  before(async () => {
    site = await startSite(kind);
    trial = await Trial.start(site, { seed, waitMs: 120_000 });
  });
  after(async () => {
    trial?.stop();
    await site?.stop();
  });
  for (const [name, fault] of Object.entries(FAULTS)) {
    // This fault needs a leader without timeouts, and all faults share the servers.
    if (hasShippedTimeouts && fault === FAULTS['a deposed leader']) continue;
    test(`every recipe keeps its guarantees under ${name}`, async () => {
      const violations = await trial?.run(fault);
      assert.deepEqual(violations, [], `PICKET_SEED=${seed}\n${violations?.join('\n')}`);
    });
  }
}
