/** `npm run suite -- lab-kills`: interrupts runs in every way, on both kinds of local boards. */
import { describe } from 'node:test';
import { virtualUnavailableReason } from '../../../../node/tools/lab/boards/virtual/requirements.ts';
import { defineKillTests, localSubject } from './killed-runs.ts';

const missing = virtualUnavailableReason();
if (missing !== undefined) throw new Error(missing);

for (const kind of ['processes', 'virtual'] as const) {
  describe(kind, () => defineKillTests(localSubject(kind), 'all'));
}
