/**
 * A short differential run of Picket against Apache ZooKeeper, with the regression seeds and some
 * fixed ones. `npm run suite -- differential` runs longer.
 */
import assert from 'node:assert/strict';
import { failedSeeds, replayCommand } from '../../differential/seeds.ts';
import { Session } from '../../differential/session.ts';
import { interopTest } from '../../helpers/interop/harness.ts';

const OPS = 3000;
const FIRST_SEED = 100;

interopTest(
  'Picket and ZooKeeper respond identically to random requests',
  ['zookeeper'],
  async () => {
    const session = new Session({ servers: 1 });
    try {
      const run = async (seed: number): Promise<void> => {
        const failure = await session.round(seed);
        if (failure !== null) assert.fail(`${failure.report}\n${replayCommand(failure, 1)}`);
      };
      for (const seed of failedSeeds()) await run(seed);
      for (let seed = FIRST_SEED; session.ops < OPS; seed += 1) await run(seed);
    } finally {
      await session.stop();
    }
  },
);
