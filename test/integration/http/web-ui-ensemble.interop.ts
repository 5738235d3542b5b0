/** The web UI of three servers in Chromium with a phone viewport, as they fail one by one. */

import assert from 'node:assert/strict';
import { connect } from '../../../node/client/library/index.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { startRegistries } from '../../helpers/admin/registry.ts';
import { connectAsAna, readText, WEB_UI_CONFIG } from '../../helpers/admin/web-ui.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { BrowserUser, PHONE } from './web-ui-user.ts';

const RACKS = ['picket.domain.1=rack=a', 'picket.domain.2=rack=a', 'picket.domain.3=rack=b'];
const SERVICE = '/ISoS/Vectors/Math/Sum';

interopTest('the web UI of an ensemble', ['chromium'], async (t) => {
  const third = mountedBoardsSkipReason() === undefined ? new MountedBoard() : null;
  third?.setTemperature(61);
  const { ensemble, registryOf } = await startRegistries(3, {
    config: [...WEB_UI_CONFIG, ...RACKS, ...STABLE_LEADER],
    configOf: (sid) => [sid === 1 ? 'readonlymode.enabled=true' : 'picket.page=read'],
    commandPrefix: (sid) => (sid === 3 ? (third?.commandPrefix ?? []) : []),
  });
  t.after(() => ensemble.stop().then(() => third?.remove()));
  const browser = await openBrowser();
  const baseUrlOf = async (sid: number): Promise<string> =>
    `http://board.test:${await awaitAdminPort(ensemble, sid)}/`;
  t.after(() => browser.close());
  const visitor = await BrowserUser.open(t, browser, await baseUrlOf(1), PHONE);
  const client = await connectAsAna(ensemble);
  await client.create('/heating', '{"target":21}');

  await t.test(
    'shows the readings of another board',
    { skip: mountedBoardsSkipReason() ?? false },
    async () => {
      await visitor.expectText('61 °C', '[aria-label="Server 3"]');
      await visitor.expectText('voltage good', '[aria-label="Server 3"]');
    },
  );

  await t.test('has no edit buttons with picket.page=read', async (t) => {
    const reader = await BrowserUser.open(t, browser, await baseUrlOf(2));
    await reader.expectText('Tolerates 1 failure.');
    await reader.expectText('If rack=a fails');
    await reader.goTo('tree');
    await reader.expectText('read-only');
    assert.equal(await reader.button(/Edit|Add|Import/).count(), 0);
  });

  await t.test('the registry shows the services of register(), as text', async (t) => {
    const zk = await connect(`127.0.0.1:${ensemble.server(1).clientPort}`);
    t.after(() => zk.close());
    const metadata = { note: '<img src=x>' };
    await zk.register('orders', { address: 'pi3.test', port: 8080, metadata });
    await visitor.link('Registry').tap();
    await visitor.expectText('pi3.test:8080', '[aria-label="orders"]');
    await visitor.expectText('<img src=x>', '[aria-label="orders"]');
    await zk.close();
    await visitor.expectNoText('pi3.test');
  });

  await t.test(
    'the registry: an abandoned lease expires, a renewed one survives its server',
    async (t) => {
      await visitor.link('Registry').tap();
      await registryOf(3).put('/ISoS/Vectors');
      await visitor.expectText('incomplete: no CES');
      await registryOf(3).put('/ISoS/Vectors/Math');
      await visitor.expectText('incomplete: no service');
      const register = (sid: number, id: string): Promise<unknown> => {
        return registryOf(sid).put(`${SERVICE}/${id}?ttl=3`, {
          endpoint: `http://${id}.test:1/sum`,
        });
      };
      await register(3, 'renewed');
      // 'silent' is abandoned when server 3 stops.
      const renew = () => Promise.allSettled([register(1, 'renewed'), register(3, 'silent')]);
      const renewing = setInterval(renew, 400);
      t.after(() => clearInterval(renewing));
      await register(3, 'silent');
      await visitor.expectText('http://silent.test:1/sum');
      await visitor.expectNoText('incomplete');
      await ensemble.kill(3, 'SIGPWR');
      await visitor.expectNoText('silent');
      await visitor.page.getByLabel('Filter').fill('RENEWED');
      await visitor.expectNoText('ISystem0');
      await visitor.expectText('http://renewed.test:1/sum');
    },
  );

  await t.test(
    'a new user finds the failed board and the last change, and undoes it',
    async (t) => {
      const newUser = await BrowserUser.open(t, browser, visitor.base, PHONE);
      await newUser.expectText('Degraded', 'h1');
      await newUser.expectText('is offline', '.problems');
      await newUser.expectText('Tolerates no failures.');
      await newUser.expectText('the power is failing', 'article[aria-label="Server 3"]');
      // Lease expiries are changes too. Hide them with an ACL on /ISoS, so that the bad write below
      // is the newest visible change.
      await client.setAcl('/ISoS', [{ perms: 16, id: { scheme: 'auth', id: '' } }]);
      await client.setData('/heating', '{"target":210}');
      await newUser.link('History').tap();
      await newUser.page.getByLabel('Recent changes').getByRole('button').first().tap();
      await newUser.expectText('"target": 210', 'ins');
      await newUser.button('Log in to undo').tap();
      await newUser.logIn();
      await newUser.button('Undo').tap();
      await newUser.expectText('Undid the change to /heating');
      assert.equal(await readText(client, '/heating'), '{"target":21}');
    },
  );
  await client.close();

  await t.test(
    'without a quorum, boards and events still work, and the tree is marked stale',
    async () => {
      await ensemble.kill(2);
      await visitor.link('Overview').tap();
      await visitor.expectText('Unhealthy', 'h1');
      await visitor.expectText('No leader', '.verdict');
      await visitor.link('History').tap();
      await visitor.expectText('Server 3 stopped');
      await visitor.goTo('tree/heating');
      await visitor.expectText('"target": 21');
      await visitor.expectText('may be stale');
      assert.ok(await visitor.button('Edit').isDisabled());
    },
  );

  await t.test('reports a lost connection, and shows no tree without read-only mode', async (t) => {
    await ensemble.kill(1);
    await visitor.link('Overview').tap();
    await visitor.expectText('Lost connection to server 1');
    const previousUrl = await baseUrlOf(2);
    await ensemble.restart(2, false);
    await until('the new port', 30_000, async () => (await baseUrlOf(2)) !== previousUrl);
    const reader = await BrowserUser.open(t, browser, await baseUrlOf(2));
    await reader.expectText('No leader', '.verdict');
    await reader.goTo('tree?heating');
    await reader.expectText('the tree is unavailable');
    await ensemble.restart(1, false);
    await reader.expectText('/heating');
  });
});
