/** `picket spare` protects the standby that is about to replace a missing voter. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitBoards } from '../../helpers/commands/recover-command.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

test('a standby is not safe to take down while it is about to be promoted', async (t) => {
  // A standby qualifies after this delay too, so a longer one would slow down the test.
  const config = ['picket.voters.delayMs=5000'];
  const ensemble = await startWithVoters(4, { observers: 1, config });
  t.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const spare = () => runPicket(['spare', '4', '--server', hostPort(ensemble.server(leader))]);
  const awaitView = (what: string, pattern: RegExp) =>
    until(what, 60_000, async () => {
      const { automaticVoters } = await awaitBoards(ensemble, leader);
      return pattern.test(`[${automaticVoters?.standbys}] ${automaticVoters?.waitsFor}`);
    });
  await awaitView('a standby', /^\[4\] $/);
  assert.match((await spare()).stdout, /^Yes\. /);

  await ensemble.kill(leader === 1 ? 2 : 1);
  await awaitView('the delay', /may still return/);
  const { code, stdout } = await spare();
  assert.equal(code, 35);
  // On a busy machine, the promotion may be complete already.
  assert.match(stdout, /^No\. (Server 4 .* is about to become a voter|Without server 4)/);
});
