/** Locks, sessions and events in the web UI of an ensemble, whose servers then fail one by one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { type Client, connect } from '../../../node/client/library/index.ts';
import type { EventsResponse, Session } from '../../../node/server/admin/web-ui/api-types.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import { awaitAdminPort, withLogin } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import {
  ANA,
  connectAsAna,
  ONLY_ANA,
  WEB_UI_CONFIG,
  WebUiClient,
} from '../../helpers/admin/web-ui.ts';
import { LoginClient } from '../../helpers/clients/login-client.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { connectSuperUser, RECONFIG_LINES } from '../../helpers/servers/reconfigurable.ts';
import { until } from '../../helpers/system/processes.ts';
import { BrowserUser, PHONE } from './web-ui-user.ts';

const WAIT_MS = 60_000;
const HOSTILE = '<img src=x onerror=alert(1)>\u202e';
const SHOWN = '<img src=x onerror=alert(1)>\\u202e';
const PUMP = '[aria-label="Lock /pump"]';
const CONNECTIONS_MAX = 12;

interopTest('clients, locks and events in the web UI', ['chromium'], async (t) => {
  const ensemble = await PicketEnsemble.start(4, {
    observers: 1,
    tickTimeMs: 2000,
    clientAddresses: true,
    config: [
      ...WEB_UI_CONFIG.filter((line) => !line.includes('superDigest')),
      ...RECONFIG_LINES,
      ...STABLE_LEADER,
      `maxClientCnxns=${CONNECTIONS_MAX}`,
    ],
  });
  const clients: Client[] = [];
  t.after(() => ensemble.stop().then(() => Promise.allSettled(clients.map((it) => it.close()))));
  const browser = await openBrowser();
  t.after(() => browser.close());
  const connectTo = async (sid: number): Promise<Client> => {
    const options = { sessionTimeoutMs: 40_000, onError: () => undefined };
    const client = await connect(hostPort(ensemble.server(sid)), options);
    clients.push(client);
    return client;
  };
  const port = await awaitAdminPort(ensemble, 1);
  const base = `http://board.test:${port}/`;
  const [anonymous, ana] = [new WebUiClient(port), new WebUiClient(port, withLogin(ANA))];
  const owner = await connectAsAna(ensemble);
  t.after(() => owner.close());
  const [holder, waiter] = [await connectTo(1), await connectTo(2)];
  const held = await holder.lock('/pump', { id: 'kitchen' });
  waiter.lock('/pump', { id: HOSTILE }).catch(() => undefined);
  await owner.create('/private', '');
  await holder.lead('/private/secret-election', { id: 'boss' });
  await owner.setAcl('/private', ONLY_ANA);
  const [first, second] = await until('both contenders', WAIT_MS, async () => {
    const { lock } = await anonymous.get('lock?path=/pump');
    return lock?.count === 2 && lock.contenders;
  });

  await t.test('sessions need a real login, and show no path that an ACL hides', async () => {
    const invented = new WebUiClient(port, withLogin('mallory:invented'));
    for (const call of ['sessions', `session?id=${first.session}`]) {
      for (const caller of [anonymous, invented])
        assert.equal((await caller.get(call)).status, 401);
    }
    assert.doesNotMatch(JSON.stringify(await anonymous.get('locks')), /secret|address/);
    assert.equal((await anonymous.get('lock?path=/private')).status, 403);
    assert.equal((await ana.get(`session?id=${first.session}`)).paths.length, 2);
    const id = { scheme: 'digest', id: computeAuthDigest('eve:own', 'sha1') };
    await owner.create('/eve', '', { acl: [{ perms: 31, id }] });
    const eve = new WebUiClient(port, withLogin('eve:own'));
    const unreadable = '/listable/lock-0000000000';
    await holder.create(unreadable, '', { ephemeral: true, parents: true });
    await owner.setAcl(unreadable, ONLY_ANA);
    const detail = await eve.get(`session?id=${first.session}`);
    assert.deepEqual([detail.ephemerals, detail.paths], [3, [first.path]]);
    assert.doesNotMatch(JSON.stringify(detail), /secret|listable/);
    await holder.delete(unreadable);
    for (const call of ['session?id=12', 'sessions?offset=-1', `locks?text=${'x'.repeat(201)}`]) {
      assert.equal((await ana.get(call)).status, 400, call);
    }
    assert.equal((await ana.get('session?id=0x12')).status, 404);
    const { sessions } = await ana.get('sessions');
    const isOwner = (it: Session) => it.connection?.port && it.connection.user === 'ana';
    const { id: ownerId } = sessions.find(isOwner) ?? assert.fail('no session of ana');
    await until('the rate to rise', WAIT_MS, async () => {
      await Promise.all(Array.from({ length: 200 }, () => owner.exists('/')));
      return (await ana.get(`session?id=${ownerId}`)).connection.requestsPerSecond > 100;
    });
    await until('the rate to fall', WAIT_MS, async () => {
      return (await ana.get(`session?id=${ownerId}`)).connection.requestsPerSecond < 3;
    });
    assert.equal((await ana.get('sessions?offset=1')).sessions[0].id, sessions[1].id);
  });

  await t.test('a user follows a lock to its sessions by keyboard', async (t) => {
    const user = await BrowserUser.open(t, browser, base);
    const { page } = user;
    const follow = async (name: string): Promise<void> => {
      await user.tabTo(user.link(name));
      await page.keyboard.press('Enter');
    };
    await follow('Clients');
    await follow(first.session);
    await user.tabTo(user.button('Log in to see sessions'));
    await page.keyboard.press('Enter');
    await user.logIn();
    await user.expectText('127.0.0.1', '[aria-label="Connection"]');
    await user.expectText('boss', '[aria-label="Election /private/secret-election"]');
    await follow('All clients');
    await page.getByLabel('Filter by id, user or address').fill(second.session);
    await user.expectText('1 in all, 0 connected here');
    await user.expectText('waits for /pump', 'tbody');
    const otherPort = await awaitAdminPort(ensemble, 2);
    const url = `http://board.test:${otherPort}/#/clients/${second.session}`;
    await user
      .link('See server 2')
      .and(page.locator(`[href="${url}"]`))
      .waitFor();
    const there = new WebUiClient(otherPort, withLogin(ANA));
    await until('the watch on the holder', WAIT_MS, async () => {
      return (await there.get(`session?id=${second.session}`)).connection?.watches > 0;
    });
    await user.click('Log out');
    await user.expectText('No user yet? On any board, run sudo picket user add ana');
    await user.expectNoText('secret-election');
  });

  await t.test('an election shows why a contender stands back', async (t) => {
    const zk = await connect(hostPort(ensemble.server(1)));
    t.after(() => zk.close());
    await zk.lead('/fan', { id: 'attic' });
    zk.lead('/fan', { id: 'cellar', check: () => false }).catch(() => undefined);
    const visitor = await BrowserUser.open(t, browser, base, PHONE);
    await visitor.link('Clients').tap();
    const row = '[aria-label="Election /fan"] li:has(b:text-is("cellar"))';
    await visitor.expectText('Stands back: its check has failed', row);
  });

  await t.test(
    'a visitor on a phone sees who holds a lock, and sees it change hands',
    async (t) => {
      const env = { PICKET_SERVER: hostPort(ensemble.server(1)), PICKET_LOGIN_FILE: '' };
      const command = ['lock', '--id', 'cron', '/pump', '--', 'true'];
      const script = startPicket(command, { env });
      const visitor = await BrowserUser.open(t, browser, base, PHONE);
      await visitor.link('Clients').tap();
      const expectRow = async (label: string, name: string): Promise<void> => {
        await visitor.expectText(name, `${PUMP} li:has(.pill:text-is("${label}"))`);
      };
      await expectRow('Holder', 'kitchen');
      await expectRow('Waiting 1', SHOWN);
      await expectRow('Waiting 2', 'cron');
      await visitor.link('/pump').tap();
      await visitor.expectText('Permissions');
      await expectRow('Holder', 'kitchen');
      await held.release();
      await expectRow('Holder', SHOWN);
      await waiter.close();
      await script.awaitSuccess();
      await visitor.page.locator(PUMP).waitFor({ state: 'detached' });
    },
  );

  await t.test('refusals are counted for everybody, and named after a login', async (t) => {
    const { clientPort, electionPort } = ensemble.server(1);
    const id = { scheme: 'digest', id: computeAuthDigest(`${HOSTILE}:own`, 'sha1') };
    await owner.create('/hostile', '', { acl: [{ perms: 31, id }] });
    const wrong = `${HOSTILE}:hunter2`;
    for (const login of [wrong, wrong, 'hunter2:ana', 'super:hunter2']) {
      assert.equal((await new WebUiClient(port, withLogin(login)).get('me')).status, 401);
    }
    await (await LoginClient.open(clientPort)).addAuth('ana:hunter2', 'digest');
    const dial = (port: number): net.Socket =>
      net.connect({ port, host: '127.0.0.1', localAddress: '127.0.0.7' }).on('error', () => null);
    const sockets = Array.from({ length: CONNECTIONS_MAX + 1 }, () => dial(clientPort));
    const stranger = dial(electionPort).resume();
    stranger.write('GET / HTTP/1.1\r\nHost: board.test\r\n\r\n');
    await once(stranger, 'close');
    const text = await until('the refusals', WAIT_MS, async () => {
      const text = JSON.stringify(await anonymous.get('events'));
      return /"clientLimit"/.test(text) && /"peer"/.test(text) && text;
    });
    for (const socket of sockets) socket.destroy();
    assert.doesNotMatch(text, /127\.0\.0\.7|onerror|mallory|authentication failed/);
    assert.doesNotMatch(JSON.stringify(await ana.get('events')), /hunter2|mallory|invented/);
    const user = await BrowserUser.open(t, browser, base, PHONE);
    await user.goTo('happened');
    await user.expectText('Failed logins on the client port');
    await user.click('Log in to see names and addresses');
    await user.logIn();
    await user.expectText(`${SHOWN} from 127.0.0.1 Wrong user or password. 2 times`);
    await user.expectText('super from 127.0.0.1');
    await user.expectText('127.0.0.7 This address already has');
  });

  await t.test('every server records a change of members, and each killed server', async (t) => {
    const awaitEvent = async (onSid: number, type: string, text: string): Promise<void> => {
      const caller = new WebUiClient(await awaitAdminPort(ensemble, onSid));
      await until(`server ${onSid} to record: ${text}`, WAIT_MS, async () => {
        const { events }: EventsResponse = await caller.get('events');
        return events.some((it) => it.type === type && it.text === text);
      });
    };
    const admin = await connectSuperUser(ensemble, 1);
    await admin.reconfig({ leavingServers: '4' });
    await admin.close();
    for (const sid of [1, 2, 3]) {
      await awaitEvent(sid, 'members', 'Members changed: server 4 was removed');
    }
    await ensemble.kill(3);
    for (const sid of [1, 2]) await awaitEvent(sid, 'offline', 'Server 3 went offline');
    await ensemble.kill(2);
    await awaitEvent(1, 'offline', 'Server 2 went offline');
    const visitor = await BrowserUser.open(t, browser, base);
    await visitor.goTo('clients');
    await visitor.expectText('cannot tell who holds a lock');
    await visitor.link('History').click();
    await visitor.expectText('Server 2 went offline.');
  });
});
