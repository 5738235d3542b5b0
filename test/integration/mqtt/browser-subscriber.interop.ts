/** `picket-zk/mqtt` in Chromium: without a bundler, over WebSockets, and with the manual's ACL. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import {
  awaitCursor,
  BridgedServer,
  cleanUp,
  startTestMosquitto,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const SCRIPTS = new Map([
  ['/mqtt.js', 'node_modules/mqtt/dist/mqtt.esm.js'],
  ['/picket.js', 'dist/node/exports/mqtt.js'],
]);

interopTest('a browser follows a subtree and fills a gap', ['mosquitto', 'chromium'], async (t) => {
  t.after(cleanUp);
  const [wsPort, httpPort] = await claimPorts(2);
  const acl = blocksOf(readPage('docs/reference/mqtt.md#broker-acl')).at(-1);
  const aclFile = path.join(tempDir(), 'acl');
  // The first line applies only to clients without a user name, such as the server.
  fs.writeFileSync(aclFile, `topic readwrite #\n${acl?.text}`);
  const { url } = await startTestMosquitto(
    ...[`user ${os.userInfo().username}`, `acl_file ${aclFile}`],
    ...[`listener ${wsPort} 127.0.0.1`, 'protocol websockets', 'socket_domain ipv4'],
  );
  const client = await new BridgedServer().start(url, 'picket.mqtt.catchUp=true');
  await client.create('/home', 'Küche');

  const html = `<script type="module">
    import mqtt from '/mqtt.js';
    import { followTree } from '/picket.js';
    window.client = mqtt.connect('ws://127.0.0.1:${wsPort}', { username: 'subscriber' });
    followTree(client, {
      onState: (znodes) => console.log('state', znodes.get('/home').data),
      onChange: (change) => console.log(change.event, change.data),
    });
  </script>`;
  const site = http.createServer((request, response) => {
    const script = SCRIPTS.get(request.url ?? '');
    response.setHeader('content-type', script ? 'text/javascript' : 'text/html');
    response.end(script ? readFile(script).text : html);
  });
  await once(site.listen(httpPort, '127.0.0.1'), 'listening');
  t.after(() => site.close());
  const browser = await openBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage();
  const lines: string[] = [];
  page.on('console', (message) => message.type() === 'log' && lines.push(message.text()));
  page.on('pageerror', (error) => lines.push(String(error)));
  const assertNext = async (line: string) =>
    assert.equal(await until(line, 60_000, () => lines.shift()), line);

  // Unlike localhost, and like a board's address, this is not a secure context.
  await page.goto(`http://dashboard.test:${httpPort}/`);
  await assertNext('state Küche');
  await client.setData('/home', 'live');
  await assertNext('changed live');
  await page.evaluate('client.endAsync(true)');
  await awaitCursor(url, (await client.setData('/home', 'missed')).mzxid);
  await page.evaluate('void client.reconnect()');
  await assertNext('changed missed');
});
