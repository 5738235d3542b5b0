/** The example page in Chromium, from the URL that `picket up` prints. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { freeBasePort } from '../../helpers/commands/up.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 30_000;
const MARKUP = '<img src=x onerror=alert(1)>';

interopTest('the example page shows a live subtree', ['chromium'], async (t) => {
  const basePort = await freeBasePort(1);
  const args = ['up', '--peers', '1', '--dir', tempDir(), '--base-port', String(basePort)];
  let up = startPicket([...args, '--mqtt-topic', 'my/lab']);
  t.after(() => up.stop('SIGINT'));
  const browser = await openBrowser();
  t.after(() => browser.close());
  const [, url = ''] = await up.waitFor(/Live example page +(\S+)\n/, WAIT_MS);
  const { origin, host, port } = new URL(url);
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${basePort}` });
  t.after(() => client.close());
  await client.connect();
  await client.create('/home', 'Küche');
  await client.create('/other', 'elsewhere');

  const page = await browser.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('request', (it) => new URL(it.url()).origin !== origin && problems.push(it.url()));
  const awaitStatus = (hasText: RegExp) => page.getByRole('status').filter({ hasText }).waitFor();
  const awaitRows = (...rows: string[][]) =>
    until(`the rows ${rows}`, WAIT_MS, async () =>
      isDeepStrictEqual(await page.locator('td').allTextContents(), rows.flat()),
    );
  const follow = async (path: string): Promise<void> => {
    await page.getByLabel('Path').fill(path);
    await page.getByRole('button').click();
  };

  await t.test('it starts with the whole tree, and explains a bad or missing path', async () => {
    await page.goto(url);
    await page.getByRole('cell', { name: 'elsewhere' }).waitFor();
    await follow('home');
    await awaitStatus(/path must start with/i);
    await follow(`/${MARKUP}`);
    await awaitStatus(/No znodes at \/<img.* yet/);
  });

  await t.test('it shows changes, as text', async () => {
    await follow('/home');
    await awaitRows(['/home', 'Küche']);
    await client.create(`/home/${MARKUP}`, MARKUP);
    await client.create('/home/binary', Buffer.from([0, 255, 1]));
    await client.create('/home/private', 'secret', {
      acl: [{ perms: 31, id: { scheme: 'digest', id: 'owner:hash' } }],
    });
    const rest = [
      ['/home/binary', 'binary, 3 bytes'],
      ['/home/private', 'private'],
    ];
    await awaitRows(['/home', 'Küche'], [`/home/${MARKUP}`, MARKUP], ...rest);
    await client.delete(`/home/${MARKUP}`);
    await client.setData('/home', 'on');
    await awaitRows(['/home', 'on'], ...rest);
  });

  await t.test('it reports a lost connection, and then shows the new state', async () => {
    await client.close();
    await up.stop('SIGINT');
    await awaitStatus(/No connection/);
    up = startPicket([...args.with(4, tempDir()), '--mqtt-topic', 'my/lab']);
    await awaitStatus(/No znodes at \/home yet/);
    await awaitRows();
    assert.deepEqual(problems, []);
  });

  await t.test('only pages of this machine can connect', async () => {
    const [sitePort] = await claimPorts(1);
    const script = `<script>
      const socket = new WebSocket('ws://${host}', 'mqtt');
      socket.onopen = socket.onerror = ({ type }) => { document.body.textContent = type; };
    </script>`;
    const site = http.createServer((request, response) => {
      if (request.url === '/sandbox')
        response.setHeader('content-security-policy', 'sandbox allow-scripts');
      response.setHeader('content-type', 'text/html').end(`<body>${script}`);
    });
    await once(site.listen(sitePort, '127.0.0.1'), 'listening');
    t.after(() => site.close());
    for (const [address, result] of [
      [`localhost:${sitePort}`, 'open'],
      [`localhost:${sitePort}/sandbox`, 'error'],
      [`localhost.test:${sitePort}`, 'error'],
    ] as const) {
      await page.goto(`http://${address}`);
      await page.getByText(result, { exact: true }).waitFor();
    }
    await up.waitFor(/refused a page from a file.*refused a page from http:\/\/localhost\.test/s);
    assert.equal((await page.goto(`http://rebound.test:${port}/`))?.status(), 421);
    assert.equal((await page.goto(`http://localhost:${port}/package.json`))?.status(), 404);
  });
  // `interopTest` kills `up` before the hooks run, which would leave its server behind.
  await up.stop('SIGINT');
});
