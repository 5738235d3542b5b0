/** Elections in the web UI of five voters and two observers, in Chromium. */
import assert from 'node:assert/strict';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { BrowserUser, DESKTOP, PHONE } from './web-ui-user.ts';

interopTest('an election opens as the vote diagram', ['chromium'], async (t) => {
  const config = [...WEB_UI_CONFIG, ...STABLE_LEADER];
  const ensemble = await PicketEnsemble.start(7, { config, observers: 2, clientAddresses: true });
  t.after(() => ensemble.stop());
  const dead = await awaitLeader(ensemble);
  await ensemble.kill(dead);
  const leader = await awaitLeader(ensemble, dead);
  const port = await awaitAdminPort(ensemble, leader);
  const browser = await openBrowser();
  t.after(() => browser.close());

  for (const device of [DESKTOP, PHONE]) {
    await t.test(`at a width of ${device.viewport.width}`, async (t) => {
      const user = await BrowserUser.open(t, browser, `http://board.test:${port}/`, device);
      const { page } = user;
      await user.expectText(`Server ${dead} went offline`, '[aria-label="Latest events"]');
      const topOf = async (name: string) => (await page.getByLabel(name).first().boundingBox())?.y;
      assert.ok(Number(await topOf('Timeline')) < Number(await topOf('Write latency')));
      await user.goTo('happened');
      await user
        .button(new RegExp(`Server ${leader} was elected leader`))
        .first()
        .click();
      await user.expectText(new RegExp(`^Server ${leader} won: `), 'dialog');
      await user.expectText(`The part of server ${dead} is missing: no response.`, 'dialog');
      await user.expectText('Observers, which do not vote', 'dialog');
      assert.equal(await page.locator('dialog .parties b').count(), 5);
      const headers = await page.locator('dialog .parties b').allInnerTexts();
      assert.match(`${headers[dead - 1]}`, new RegExp(`^Server ${dead}\\sformer leader$`));
      const header = await page
        .locator('dialog .parties b')
        .nth(dead - 1)
        .boundingBox();
      const middle = Number(header?.x) + Number(header?.width) / 2;
      const row = page.locator('dialog .lifelines').last();
      const marks = await Promise.all(
        (await row.locator('.absent').all()).map((it) => it.boundingBox()),
      );
      assert.ok(marks.some((it) => it !== null && it.x < middle && middle < it.x + it.width));
      const frame = await page.locator('dialog .lifelines').first().boundingBox();
      const { x: left = 0, width = 0 } = frame ?? {};
      for (const label of await page.locator('dialog .decision').all()) {
        const box = (await label.boundingBox()) ?? assert.fail();
        assert.ok(box.x > left - 1 && box.x + box.width < left + width + 1, JSON.stringify(box));
      }
    });
  }

  await t.test('the cause comes first, and a server that returns has joined', async () => {
    await ensemble.restart(dead);
    const texts = async (sid: number): Promise<string> => {
      const { events } = await new WebUiClient(await awaitAdminPort(ensemble, sid)).get('events');
      return events
        .map(({ text }: { text: string }) => text)
        .reverse()
        .join('\n');
    };
    const failover = `Server ${dead} went offline\nThis server lost its leader: .*\n`;
    assert.match(await texts(leader), new RegExp(`${failover}(.*\n)*Server ${leader} was elected`));
    const afterStart = (await texts(dead)).split('This server started').at(-1) ?? '';
    assert.match(afterStart, new RegExp(`joined the ensemble, which server ${leader} leads`));
    assert.doesNotMatch(afterStart, /elected/);
  });

  await t.test('a request without a valid election is refused', async () => {
    const { status, error } = await new WebUiClient(port).get('election?epoch=-1&leader=2');
    assert.equal(status, 400);
    assert.match(error, /epoch must be a number/);
  });
});
