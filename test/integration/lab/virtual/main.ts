/** `npm run suite -- lab [--minutes N --seed S]`: runs random-faults.yaml, one seed at a time. */
import { parseArgs } from 'node:util';
import { Prng } from '../../../../node/core/prng.ts';
import { errorMessage } from '../../../../node/core/system-error.ts';
import { seedOfCommit } from '../../../helpers/runner/seeds.ts';
import { runChecked } from './checked-run.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: seedOfCommit() },
  },
});

/** Short sessions expire during the faults, and small segments are often replaced. */
function randomLayout(prng: Prng): string {
  const tickTimeMs = prng.pick([500, 1000, 2000]);
  return `boards: ${prng.pick([3, 3, 3, 5])}
clients: ${2 + prng.below(4)}
settings:
  tickTime: ${tickTimeMs}
  maxSessionTimeout: ${tickTimeMs * (2 + prng.below(9))}
  picket.journal.segmentBytes: 65536
`;
}

function print(text: string): void {
  process.stdout.write(text);
}

const first = Number(values.seed);
const endMs = performance.now() + Number(values.minutes) * 60_000;
for (let seed = first; seed === first || performance.now() < endMs; seed += 1) {
  print(`seed ${seed}: `);
  try {
    const { record, exits } = await runChecked('random-faults', seed, randomLayout(new Prng(seed)));
    print(`${record.summary} ${record.requests.length} requests; exits ${exits.join(' ')}\n`);
  } catch (error) {
    print(`${errorMessage(error)}\n`);
    print(`seed ${seed} failed; repeat with: npm run suite -- lab --seed ${seed} --minutes 0\n`);
    process.exitCode = 1;
    break;
  }
}
