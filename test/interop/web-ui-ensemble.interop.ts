/** The web UI of three servers in Chromium with a phone viewport, as they fail one by one. */
import assert from 'node:assert/strict';
import { adminPortOf } from '../helpers/admin/admin-port.ts';
import { openBrowser } from '../helpers/admin/browser.ts';
import { startRegistries } from '../helpers/admin/registry.ts';
import { anasClient, textAt, WEB_UI_CONFIG } from '../helpers/admin/web-ui.ts';
import { MountedBoard, mountedBoardsMissing } from '../helpers/boards/mounted-board.ts';
import { until } from '../helpers/system/processes.ts';
import { interopTest } from './harness.ts';
import { PHONE, Visitor } from './web-ui-visitor.ts';

const RACKS = ['picket.domain.1=rack=a', 'picket.domain.2=rack=a', 'picket.domain.3=rack=b'];
const SERVICE = '/ISoS/Vectors/Math/Sum';

interopTest('the web UI of an ensemble', ['chromium'], async (t) => {
  const third = mountedBoardsMissing() === undefined ? new MountedBoard() : null;
  third?.heat(61);
  const { ensemble, at } = await startRegistries(3, {
    config: [...WEB_UI_CONFIG, ...RACKS],
    configOf: (sid) => [sid === 1 ? 'readonlymode.enabled=true' : 'picket.page=read'],
    within: (sid) => (sid === 3 ? (third?.within ?? []) : []),
  });
  t.after(() => ensemble.stop().then(() => third?.remove()));
  const browser = await openBrowser();
  const baseOf = async (sid: number): Promise<string> =>
    `http://board.test:${await adminPortOf(ensemble, sid)}/`;
  t.after(() => browser.close());
  const visitor = await Visitor.at(t, browser, await baseOf(1), PHONE);
  const client = await anasClient(ensemble);
  await client.create('/heating', '{"target":21}');

  await t.test(
    'shows the readings of another board',
    { skip: mountedBoardsMissing() ?? false },
    async () => {
      await visitor.sees('61 °C', '[aria-label="Server 3"]');
      await visitor.sees('voltage good', '[aria-label="Server 3"]');
    },
  );

  await t.test('offers no changes in read-only mode', async (t) => {
    const reader = await Visitor.at(t, browser, await baseOf(2));
    await reader.sees('Tolerates 1 failure.');
    await reader.sees('If rack=a fails');
    await reader.goTo('tree');
    await reader.sees('read-only');
    assert.equal(await reader.button(/Edit|Add|Import/).count(), 0);
  });

  await t.test(
    'the registry: an abandoned lease expires, a renewed one survives its server',
    async (t) => {
      await visitor.link('Registry').tap();
      await at(3).put('/ISoS/Vectors');
      await visitor.sees('incomplete: no CES');
      await at(3).put('/ISoS/Vectors/Math');
      await visitor.sees('incomplete: no service');
      const register = (sid: number, id: string): Promise<unknown> => {
        return at(sid).put(`${SERVICE}/${id}?ttl=3`, { endpoint: `http://${id}.test:1/sum` });
      };
      await register(3, 'renewed');
      const renewing = setInterval(() => register(1, 'renewed').catch(() => undefined), 400);
      t.after(() => clearInterval(renewing));
      await register(3, 'silent');
      await visitor.sees('http://silent.test:1/sum');
      await visitor.seesNo('incomplete');
      await ensemble.kill(3, 'SIGPWR');
      await visitor.seesNo('silent');
      await visitor.page.getByLabel('Filter').fill('RENEWED');
      await visitor.seesNo('ISystem0');
      await visitor.sees('http://renewed.test:1/sum');
    },
  );

  await t.test(
    'a new user finds the failed board and the last change, and undoes it',
    async (t) => {
      const newcomer = await Visitor.at(t, browser, visitor.base, PHONE);
      await newcomer.sees('Degraded', 'h1');
      await newcomer.sees('Server 3 is stopped', '.verdict');
      await newcomer.sees('Tolerates 0 failures.');
      await newcomer.sees('the power is failing', 'article:first-child');
      await newcomer.sees('unknown', 'article:first-child');
      // Lease expiries are changes too. Hide them, so that the bad write is the newest change.
      await client.setAcl('/ISoS', [{ perms: 16, id: { scheme: 'auth', id: '' } }]);
      await client.setData('/heating', '{"target":210}');
      await newcomer.link('History').tap();
      await newcomer.page.getByLabel('Recent changes').getByRole('button').first().tap();
      await newcomer.sees('"target": 210', 'ins');
      await newcomer.button('Log in to undo').tap();
      await newcomer.logIn();
      await newcomer.button('Undo').tap();
      await newcomer.sees('Undid the change to /heating');
      assert.equal(await textAt(client, '/heating'), '{"target":21}');
    },
  );
  await client.close();

  await t.test(
    'without a quorum, boards and events still work, and the tree is marked stale',
    async () => {
      await ensemble.kill(2);
      await visitor.link('Boards').tap();
      await visitor.sees('Unhealthy', 'h1');
      await visitor.sees('No quorum', '.verdict');
      await visitor.link('History').tap();
      await visitor.sees('Server 3 stopped');
      await visitor.goTo('tree/heating');
      await visitor.sees('"target": 21');
      await visitor.sees('may be stale');
      assert.ok(await visitor.button('Edit').isDisabled());
    },
  );

  await t.test('reports a lost connection, and shows no tree without read-only mode', async (t) => {
    await ensemble.kill(1);
    await visitor.link('Boards').tap();
    await visitor.sees('Lost connection to server 1');
    const former = await baseOf(2);
    await ensemble.restart(2, false);
    await until('the new port', 30_000, async () => (await baseOf(2)) !== former);
    const reader = await Visitor.at(t, browser, await baseOf(2));
    await reader.sees('No quorum', '.verdict');
    await reader.goTo('tree?heating');
    await reader.sees('the tree is unavailable');
    await ensemble.restart(1, false);
    await reader.sees('/heating');
  });
});
