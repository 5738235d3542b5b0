/** Damaged data and automatic voters, as the web UI, the commands and the metrics show them. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { WEB_UI_CONFIG } from '../../helpers/admin/web-ui.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { RECONFIG_LINES, SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';
import { damageJournal } from '../../helpers/storage/damage-journal.ts';
import { BrowserUser, PHONE } from './web-ui-user.ts';

interopTest('repairs and voter changes are reported', ['chromium'], async (t) => {
  const ensemble = await startWithVoters(4, {
    observers: 1,
    config: [...WEB_UI_CONFIG, ...RECONFIG_LINES, 'picket.scrub.intervalMs=1000'],
    configOf: (sid) => [`picket.repair=${sid === 4}`, `picket.domain.${sid}=rack=r${sid}`],
  });
  t.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const [lost = 0, kept = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const browser = await openBrowser();
  t.after(() => browser.close());
  const url = `http://board.test:${await awaitAdminPort(ensemble, 4)}/`;
  const user = await BrowserUser.open(t, browser, url, PHONE);
  const fileOf = (sid: number, name: string): string => path.join(ensemble.server(sid).dir, name);
  const mntr = (sid: number) => fourLetter(ensemble.server(sid).clientPort, 'mntr');
  const picket = async (...args: string[]): Promise<string> => {
    const { output } = await runPicket([...args, '--server', hostPort(ensemble.server(4))]);
    return output.replace(/\s+/g, ' ');
  };

  await t.test("a standby, and the racks in the others' files", async () => {
    await user.expectText('Standby', 'article[aria-label="Server 4"]');
    await user.expectText('Server 2', '[aria-label="rack r2"]');
    assert.match(await picket('status'), /up to 3\): servers 1, 2 and 3\. Standbys: server 4\./);
    assert.match(await mntr(leader), /^zk_standbys\t1$/m);
  });

  await t.test('a change and its reason', async () => {
    await ensemble.kill(lost);
    const change = new RegExp(`promoted server 4 .* because server ${lost} stayed offline`);
    await user.expectText(change, '[aria-label="Automatic voters"]');
    assert.match(await picket('status'), change);
    assert.match(await picket('status', '--history'), change);
  });

  await t.test('a manual change warns that it may be undone', async () => {
    fs.writeFileSync(fileOf(4, 'login'), SUPER_LOGIN, { mode: 0o600 });
    await ensemble.restart(lost);
    const options = ['--login-file', fileOf(4, 'login'), '--server', ensemble.connectString];
    const { output } = await runPicket(['members', 'promote', `${lost}`, ...options]);
    assert.match(output, /the leader may change these roles again/);
  });

  await t.test('a repair', async () => {
    damageJournal(fileOf(4, 'data'));
    await user.expectText('Repaired the damaged data');
    assert.match(await picket('status', '--history'), /journal is damaged.*Repaired the damaged/);
    assert.match(await mntr(4), /^zk_data_damaged\t0\nzk_data_repairs\t1\nzk_data_scrubs\t[1-9]/m);
  });

  await t.test('damage on another board, which does not repair it', async () => {
    damageJournal(fileOf(kept, 'data'));
    await user.expectText('picket.repair is off', '.problems');
    const problem = `server ${kept}: the journal is damaged`;
    assert.match(await picket('status'), new RegExp(`^Degraded.*ing damaged .*Error: ${problem}`));
    assert.match(await mntr(kept), /^zk_data_damaged\t1$/m);
    const { output } = await runPicket(['doctor', '--json', fileOf(kept, 'zoo.cfg')]);
    assert.doesNotMatch(output, /restart-needed/);
    assert.ok(output.includes(problem), output);
  });
});
