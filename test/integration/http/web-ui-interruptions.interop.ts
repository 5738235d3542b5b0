/**
 * The web UI never shows old data as current, and never loses input. A SASL user of a closed server
 * works through an HTTPS proxy, whose connections and replies the tests interrupt.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import { connect } from '../../../node/client/library/index.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { hashPublicKey, openBrowser } from '../../helpers/admin/browser.ts';
import { ANAS_PASSWORD, readText, WEB_UI_CONFIG } from '../../helpers/admin/web-ui.ts';
import { fileOf } from '../../helpers/commands/recover-command.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { createTestAuthority } from '../../helpers/tls/certificates.ts';
import { create } from '../../helpers/tree/tree-driver.ts';
import { BrowserUser, DESKTOP, PHONE, proxyTo } from './web-ui-user.ts';

const WAIT_MS = 90_000;
const SMALL_PHONE = { ...PHONE, viewport: { width: 375, height: 553 } };

let ensemble: PicketEnsemble;
let browser: Browser;
let client: ZooKeeperClient;
let forward: http.RequestListener;
/** Between the browser and the HTTPS proxy. */
const network = new TcpProxy();
/** The proxy passes the next request that matches to `take`, instead of forwarding it. */
let trap: { pattern: RegExp; take: http.RequestListener } | null = null;

interopTest('interruptions of the web UI', ['chromium'], async (t) => {
  ensemble = await PicketEnsemble.start(1, { config: [...WEB_UI_CONFIG, 'picket.access=closed'] });
  client = new ZooKeeperClient({ connectString: ensemble.connectString });
  t.after(() => client.close().finally(() => ensemble.stop()));
  await client.connect();
  await addAna();
  forward = proxyTo(await awaitAdminPort(ensemble, 1), '/picket');
  const { key, cert } = await (await createTestAuthority('proxy CA')).board('proxy');
  const proxy = https.createServer({ key, cert }, (request, response) => {
    const take = trap?.pattern.test(`${request.method} ${request.url}`) ? trap.take : forward;
    if (take !== forward) trap = null;
    take(request, response);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { port } = proxy.address() as AddressInfo;
  await network.listen((socket) => network.connect(socket, port).forward());
  browser = await openBrowser([hashPublicKey(cert)]);
  t.after(async () => {
    await browser.close();
    network.close();
    proxy.close().closeAllConnections();
  });
  await t.test('a conflict on a phone is in view, and no second tap overwrites', testConflict);
  await t.test('views reload after their connections have died silently', testDeadConnections);
  await t.test('a view is gray while a poll hangs, and then polls again', testHangingPoll);
  await t.test('a tab that was hidden is gray until it has reloaded', testHiddenTab);
  await t.test('a slow save leaves another editor alone', testSlowSave);
  await t.test('a save that is repeated after a lost reply succeeds', testLostReply);
  await t.test('a delete whose reply is lost can be undone', testLostDelete);
  await t.test('input outlasts a forced logout', testLogout);
});

async function testConflict(t: TestContext): Promise<void> {
  const jsonOf = (text: string): string =>
    JSON.stringify(Object.fromEntries([...'abcdefghijklmnop'].map((key) => [key, text])));
  await client.create('/long', jsonOf('old'));
  const ana = await logIn(t, 'tree/long', SMALL_PHONE);
  await ana.click('Edit');
  await ana.fill(/^Data/, jsonOf('mine'));
  await ana.click('Review');
  await client.setData('/long', jsonOf('theirs'));
  await ana.button('Save').tap({ trial: true });
  const save = await boxOf(ana, 'Save');
  const tapSave = () => ana.page.touchscreen.tap(save.x + save.width / 2, save.y + save.height / 2);
  await tapSave();
  const notice = await ana.page.getByText('someone else has changed').boundingBox();
  assert.ok(notice && notice.y > 0 && notice.y + notice.height < 553, `notice at ${notice?.y}`);
  await tapSave();
  const overwrite = await boxOf(ana, 'Overwrite');
  assert.ok(overwrite.x + overwrite.width < save.x);
  assert.equal(await readText(client, '/long'), jsonOf('theirs'));

  // Cancel takes the place of Back, and Save that of Review.
  await ana.click('Back', 'Cancel', 'Keep editing', 'Review', 'Overwrite');
  await ana.expectText('Saved /long');
  assert.equal(await readText(client, '/long'), jsonOf('mine'));
  await ana.click('Edit');
  await ana.fill(/^Data/, '{}');
  await ana.button('Review').tap({ trial: true });
  // Checks in the frame in which Save appears, so that a slow machine cannot miss the moment.
  const isTappable = ana.page.evaluate(`new Promise(function check(resolve) {
    const button = document.querySelector('dialog .primary');
    if (button.textContent !== 'Save') return requestAnimationFrame(() => check(resolve));
    resolve(getComputedStyle(button).pointerEvents !== 'none');
  })`);
  await ana.click('Review');
  assert.equal(await isTappable, false);
}

async function testDeadConnections(t: TestContext): Promise<void> {
  await client.create('/valve', 'shut');
  const ana = await logIn(t, 'tree/valve');
  await ana.expectText('Up to date');
  for (const link of network.links) link.silence();
  await client.setData('/valve', 'flowing');
  await ana.page.locator('main.stale').waitFor();
  await ana.page.locator('main:not(.stale)').waitFor({ timeout: WAIT_MS });
  assert.equal(await ana.page.locator('pre').textContent(), 'flowing');
}

async function testHangingPoll(t: TestContext): Promise<void> {
  const owner = await connect(ensemble.connectString);
  t.after(() => owner.close());
  const held = await owner.lock('/pump', { id: 'kitchen' });
  const ana = await logIn(t, 'clients');
  await ana.expectText('kitchen');
  await intercept(/GET .*api\/locks/);
  await held.release();
  await owner.lock('/pump', { id: 'garden' });
  await ana.page.locator('main.stale').waitFor();
  await ana.expectText('garden', 'main:not(.stale)');
}

async function testHiddenTab(t: TestContext): Promise<void> {
  await client.multi([create('/rooms'), create('/rooms/hall')]);
  await client.setData('/rooms/hall', 'cold');
  const ana = await logIn(t, 'tree/rooms', SMALL_PHONE);
  await ana.expectText('cold');
  await ana.expectText('Up to date');
  await setHidden(ana, true);
  await client.setData('/rooms/hall', 'warm');
  const reload = intercept(/GET .*api\/children/);
  await setHidden(ana, false);
  const exchange = await reload;
  await ana.expectText('cold', 'main.stale');
  assert.equal(await ana.page.getByText('Up to date').count(), 0);
  forward(...exchange);
  await ana.expectText('warm', 'main:not(.stale)');
  await ana.expectText('Up to date');

  // A reload neither resets an editor nor hides a conflict from it.
  await ana.click('Edit ACL', 'Add me');
  await setHidden(ana, true);
  await client.setAcl('/rooms', [{ perms: 31, id: { scheme: 'sasl', id: 'ana' } }]);
  await setHidden(ana, false);
  await ana.expectText('SASL user ana', 'main');
  await ana.click('Review', 'Save');
  await ana.expectText('someone else has changed');
  await ana.click('Overwrite');
  await ana.expectText('Anyone', 'main');
}

async function testSlowSave(t: TestContext): Promise<void> {
  await client.create('/slow', 'old');
  const ana = await logIn(t, 'tree/slow');
  await ana.click('Edit');
  await ana.fill(/^Data/, 'new');
  const save = intercept(/^PUT/);
  await ana.click('Review', 'Save', 'Close', 'Discard', 'Edit ACL', 'Add an IP address');
  await ana.fill(/^IP address/, '192.0.2.7');
  forward(...(await save));
  await ana.expectText('new', 'main pre');
  await ana.click('Review', 'Save');
  await ana.expectText('IP address 192.0.2.7', 'main');
}

async function testLostReply(t: TestContext): Promise<void> {
  await client.create('/lost', 'old');
  const ana = await logIn(t, 'tree/lost');
  await ana.page.clock.install();
  const saveTwice = async (action: string, message: string): Promise<void> => {
    const before = JSON.stringify(await client.exists('/lost'));
    const save = intercept(/^PUT/);
    await ana.click(action);
    const [request] = await save;
    forward(request, new http.ServerResponse(request));
    const isApplied = async () => JSON.stringify(await client.exists('/lost')) !== before;
    await until('the write', WAIT_MS, isApplied);
    await ana.page.clock.fastForward(31_000);
    await ana.expectText('may or may not have been applied');
    await ana.click(action);
    await ana.expectText(message, '.toast');
  };
  await ana.click('Edit');
  await ana.fill(/^Data/, 'new');
  await ana.click('Review');
  await saveTwice('Save', 'Saved /lost');
  await ana.click('Edit ACL', 'Add a user');
  await ana.fill('User', 'bo');
  await ana.fill('Password', 'his');
  await ana.click('Review');
  await saveTwice('Save', 'Saved the ACL of /lost');
  await ana.click('Add');
  await ana.fill('Name', 'child');
  await saveTwice('Create', 'Created /lost/child');
}

async function testLostDelete(t: TestContext): Promise<void> {
  await client.create('/gone', 'precious');
  const ana = await logIn(t, 'tree/gone');
  await ana.click('Delete');
  const deletion = intercept(/^DELETE/);
  await ana.click('Delete 1 znode');
  const [request, response] = await deletion;
  forward(request, new http.ServerResponse(request));
  await until('the delete', WAIT_MS, async () => (await client.exists('/gone')) === null);
  response.writeHead(504).end();
  await ana.expectText('Undo recreates 1 znode');
  await ana.page.keyboard.press('Escape');
  await ana.click('Undo');
  await ana.expectText('precious');
}

async function testLogout(t: TestContext): Promise<void> {
  await client.create('/draft', 'old');
  const ana = await logIn(t, 'tree/draft', SMALL_PHONE);
  await ana.click('Edit');
  await ana.fill(/^Data/, 'typed with care');
  // A phone's repeated Back gesture closes a dialog like this, without a cancelable event.
  await ana.page.evaluate("document.querySelector('dialog').close()");
  await manageUsers('remove', 'ana');
  await ana.expectText('You were logged out');
  await ana.click('Review', 'Save');
  await ana.expectText('You were logged out', 'dialog');
  await addAna();
  await ana.logIn();
  await ana.click('Save');
  await ana.expectText('Saved /draft');
  assert.equal(await readText(client, '/draft'), 'typed with care');
}

async function logIn(
  t: TestContext,
  route: string,
  device: BrowserContextOptions = DESKTOP,
): Promise<BrowserUser> {
  trap = null;
  const base = `https://board.test:${network.port}/picket/`;
  const ana = await BrowserUser.open(t, browser, base, device);
  await ana.goTo(route);
  await ana.expectText('came through a proxy');
  await ana.logIn();
  return ana;
}

async function addAna(): Promise<void> {
  const file = fileOf(ensemble, 1, 'password');
  fs.writeFileSync(file, `${ANAS_PASSWORD}\n`, { mode: 0o600 });
  await manageUsers('add', 'ana', '--password-file', file);
}

function manageUsers(...args: string[]): Promise<string> {
  return picketOutput(['user', ...args, '--config', fileOf(ensemble, 1)]);
}

/** Holds the next request whose method and URL match, until it is passed to `forward`. */
function intercept(pattern: RegExp): Promise<Parameters<http.RequestListener>> {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`no request matched ${pattern}`)), 30_000).unref();
    trap = { pattern, take: (...exchange) => resolve(exchange) };
  });
}

/** A headless browser never hides a tab by itself. */
async function setHidden({ page }: BrowserUser, isHidden: boolean): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));`);
}

async function boxOf(user: BrowserUser, name: string) {
  return (await user.button(name).boundingBox()) ?? assert.fail(`${name} is not visible`);
}
