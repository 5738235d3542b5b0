/** `npm run suite -- lab-kills`: interrupts runs in every way, on both kinds of local boards. */
import { describe } from 'node:test';
import { virtualMissing } from '../../../node/lab/boards/virtual/requirements.ts';
import { killedRuns, localSubject } from './killed-runs.ts';

const missing = virtualMissing();
if (missing !== undefined) throw new Error(missing);

for (const kind of ['processes', 'virtual'] as const) {
  describe(kind, () => killedRuns(localSubject(kind), 'all'));
}
