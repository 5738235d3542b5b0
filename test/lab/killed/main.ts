/** `npm run test:lab:kills`: every way to cut a run off, on the kinds of board on this machine. */
import { describe } from 'node:test';
import { virtualMissing } from '../../../node/lab/boards/virtual/requirements.ts';
import { killedRuns, localSubject } from './killed-runs.ts';

const missing = virtualMissing();
if (missing !== undefined) throw new Error(missing);

for (const kind of ['processes', 'virtual'] as const) {
  describe(kind, () => killedRuns(localSubject(kind), 'all'));
}
