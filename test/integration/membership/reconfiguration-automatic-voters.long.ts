/** Automatic voters during an upgrade from 0.3.0, which follows role changes but makes none. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { buildReleased, RELEASES, releaseSkipReason } from '../../helpers/apache/released.ts';
import { awaitVoters, startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import { until } from '../../helpers/system/processes.ts';

const RELEASE = RELEASES.find(({ version }) => version === '0.3.0') ?? assert.fail();
const OPTIONS = { timeout: 600_000, skip: releaseSkipReason(RELEASE) };

it('pauses for a voter of 0.3.0, and never promotes such an observer', OPTIONS, async (t) => {
  const main = new Map([1, 3].map((sid) => [sid, buildReleased(RELEASE).main]));
  const ensemble = await startWithVoters(4, { observers: 2, main });
  t.after(() => ensemble.stop());
  const awaitStatus = (pattern: RegExp) =>
    until(`the status ${pattern}`, 60_000, async () => {
      const response = await fourLetter(ensemble.server(2).clientPort, 'brds');
      const { standbys, waitsFor } = JSON.parse(response || '{}').automaticVoters ?? {};
      return pattern.test(`[${standbys}] ${waitsFor}`);
    });
  await awaitStatus(/^\[4\] server 1 did not report picket.voters=3/);

  main.delete(1);
  await ensemble.kill(1, 'SIGTERM');
  await ensemble.restart(1);
  assert.deepEqual(await awaitVoters(ensemble, [1, 2, 4]), [1, 2, 4]);

  await ensemble.kill(4, 'SIGKILL');
  await awaitStatus(/^\[\] no standby can replace server 4; server 3 does not report/);
  assert.equal(await ensemble.mode(3), 'observer');
});
