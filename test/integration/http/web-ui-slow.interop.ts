/** A raised heartbeat timeout and a slow copy, as the commands, metrics and web UI show them. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { WEB_UI_CONFIG } from '../../helpers/admin/web-ui.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { Impostor } from '../../helpers/servers/impostor.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { BrowserUser, PHONE } from './web-ui-user.ts';

const WAIT_MS = 30_000;

interopTest('slow peers are reported', ['chromium'], async (t) => {
  const browser = await openBrowser();
  t.after(() => browser.close());
  const options = { config: WEB_UI_CONFIG, tickTimeMs: 2000, clientAddresses: true };
  const ensemble = await PicketEnsemble.start(3, { ...options, syncLimit: 30 });
  t.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const [slow = 0, other = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const server = ensemble.server(other);
  const status = async (): Promise<string> => {
    const { output } = await runPicket(['status', '--server', hostPort(server)]);
    return output.replace(/\s+/g, ' ');
  };
  await ensemble.kill(slow);
  const connect = (): Impostor => {
    const impostor = new Impostor(slow, ensemble.server(leader));
    t.after(() => impostor.close());
    return impostor;
  };

  await t.test('the timeout in force, and why', async () => {
    const impostor = connect();
    assert.ok(await impostor.join(slow, 0));
    const timeout = { from: leader, to: slow, silenceMs: 25_000, timeoutMs: 50_000, agoMs: 0 };
    impostor.send({ type: 'timeout', timeout });
    await until('the metric', WAIT_MS, async () =>
      /^zk_heartbeat_timeout_ms\t[2-4]\d{3}$/m.test(await fourLetter(server.clientPort, 'mntr')),
    );
    await impostor.close();
    const cause = `servers ${[slow, leader].sort().join(' and ')} had no contact for 25000 ms`;
    const line = new RegExp(`Heartbeat timeout: \\d{4} ms \\(raised \\d+ s ago, because ${cause}`);
    assert.match(await status(), line);
    assert.match((await runPicket(['doctor', path.join(server.dir, 'zoo.cfg')])).output, line);
  });

  await t.test('the progress of a copy', async (step) => {
    const url = `http://board.test:${await awaitAdminPort(ensemble, other)}/`;
    const user = await BrowserUser.open(t, browser, url, PHONE);
    const impostor = connect();
    assert.ok(await impostor.receiveHistory(slow, -1));
    const pings = setInterval(() => impostor.send({ type: 'ping', zxid: 0, sessions: [] }), 150);
    step.after(() => clearInterval(pings));
    const card = `article[aria-label="Server ${slow}"]`;
    for (const storedPercent of [40, 70]) {
      impostor.send({ type: 'progress', storedPercent });
      await user.expectText(`Copying a snapshot: 100 % sent, ${storedPercent} % stored`, card);
    }
    await user.expectText('Catching up', card);
    assert.match(await status(), /copying a snapshot: 100 % sent, 70 % stored/);
    const { output } = await runPicket(['doctor', path.join(server.dir, 'zoo.cfg')]);
    assert.match(output, /^warning: server . is catching up: .*70 % stored/m);
  });
});
