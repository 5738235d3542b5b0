/** The web UI of a closed ensemble, in Chromium on another machine. */
import { openBrowser } from '../../helpers/admin/browser.ts';
import { LAPTOP_ADDRESS, PORTS, startClosedServer } from '../../helpers/admin/closed-server.ts';
import { ANAS_PASSWORD } from '../../helpers/admin/web-ui.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { BrowserUser, PHONE } from './web-ui-user.ts';

interopTest('a stranger sees how to be admitted to the web UI', ['chromium'], async (t) => {
  if (namespacesSkipReason() !== undefined) return t.skip(namespacesSkipReason());
  const { picket, addUser, fromLaptop } = await startClosedServer(t);
  const browser = await openBrowser();
  const base = `http://127.0.0.1:${await fromLaptop(PORTS.admin)}/`;
  const user = await BrowserUser.open(t, browser, base, PHONE);
  t.after(() => browser.close());
  const expectRefusal = () => user.expectText(`sudo picket allow ${LAPTOP_ADDRESS}`, '.login code');
  await user.goTo('tree');
  await expectRefusal();

  // The page follows each change without a reload.
  await picket('allow', LAPTOP_ADDRESS);
  await user.link('zookeeper').waitFor();
  await picket('allow', '--remove', LAPTOP_ADDRESS);
  await expectRefusal();

  await addUser('ana', ANAS_PASSWORD);
  await user.logIn();
  await user.link('zookeeper').waitFor();
  await picket('user', 'remove', 'ana');
  await user.expectText('no longer valid');
  await expectRefusal();
});
