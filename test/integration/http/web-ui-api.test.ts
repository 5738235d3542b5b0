import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { after, before, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE, Perms, READ_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import type { Change, Row, Sessions } from '../../../node/server/admin/web-ui/api-types.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import {
  awaitAdminPort,
  httpRequest,
  SUPER_LOGIN,
  withLogin,
} from '../../helpers/admin/admin-port.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import {
  ANA,
  connectAsAna,
  ONLY_ANA,
  readText,
  WEB_UI_CONFIG,
  WebUiClient,
} from '../../helpers/admin/web-ui.ts';
import { hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { create, setData } from '../../helpers/tree/tree-driver.ts';

let ensemble: PicketEnsemble;
let client: ZooKeeperClient;
let port: number;
let ana: WebUiClient;
let anonymous: WebUiClient;

before(async () => {
  ensemble = await PicketEnsemble.start(1, { config: [...WEB_UI_CONFIG, 'jute.maxbuffer=100000'] });
  client = await connectAsAna(ensemble);
  port = await awaitAdminPort(ensemble, 1);
  ana = new WebUiClient(port, withLogin(ANA));
  anonymous = new WebUiClient(port);
});

after(async () => {
  await client.close();
  await ensemble.stop();
});

async function lastZxid(): Promise<unknown> {
  return (await serverReport(ensemble.server(1).clientPort))?.zxid ?? assert.fail('no zxid');
}

/** The query parameters for the newest change in the subtree at `root`. */
async function newestChangeQuery(root: string): Promise<string> {
  const [{ id, path }] = (await ana.get(`changes?path=${root}`)).changes;
  return `id=${id}&path=${path}`;
}

async function deleteAll(path: string): Promise<void> {
  const { zxid } = await ana.get(`count?path=${path}`);
  assert.deepEqual(await ana.call('DELETE', `subtree?path=${path}&zxid=${zxid}`), { status: 200 });
}

test('reads write nothing, and reveal nothing about a protected znode to anonymous callers', async () => {
  const zxid = await lastZxid();
  for (const call of ['znode', 'children', 'search', 'count', 'subtree']) {
    assert.equal((await ana.get(`${call}?path=/ana&text=a`)).status, 200, call);
    assert.equal((await anonymous.get(`${call}?path=/ana&text=a`)).status, 403, call);
  }
  assert.equal((await anonymous.get(`change?${await newestChangeQuery('/ana')}`)).status, 404);
  assert.deepEqual((await anonymous.get('subtree?path=/')).skipped, ['/zookeeper', '/ana']);
  assert.equal(await lastZxid(), zxid);
});

test('status queries count as connections, but not as clients', async (t) => {
  const { clientPort } = ensemble.server(1);
  // One query has not sent its word yet, and the other has not closed its end after the response.
  for (const word of ['', 'srvr']) {
    const socket = net.connect({ host: '127.0.0.1', port: clientPort, allowHalfOpen: true });
    t.after(() => socket.destroy());
    socket.resume().write(word);
    await once(socket, word === '' ? 'connect' : 'end');
  }
  assert.equal((await anonymous.get('boards')).boards[0].stats.clients, 1);
  const { text } = await httpRequest(port, '/commands/monitor');
  assert.ok(JSON.parse(text).num_alive_connections >= 2, text);
});

test('ip ACLs use the address of the caller, and never match behind a proxy', async () => {
  await client.create('/near', '', { acl: [{ perms: 1, id: { scheme: 'ip', id: '127.0.0.1' } }] });
  const others = [{ localAddress: '127.0.0.2' }, { headers: { 'x-forwarded-for': '127.0.0.1' } }];
  assert.equal((await anonymous.get('znode?path=/near')).status, 200);
  for (const other of others) {
    assert.equal((await new WebUiClient(port, other).get('children?path=/near')).status, 403);
  }
});

test('writes need a login, and errors name the invalid input', async () => {
  await client.create('/plain', 'kept');
  const zxid = await lastZxid();
  for (const call of ['znode', 'data', 'acl', 'subtree', 'undo']) {
    assert.equal((await anonymous.put(`${call}?path=/plain&version=0`)).status, 401, call);
  }
  const query = 'path=/plain&version=0';
  const invalidRequests: [call: string, body: unknown, error: RegExp][] = [
    ['data?path=/plain', {}, /version is missing/],
    ['data?path=/plain&version=-1', {}, /version must be/],
    ['data?path=/a/../plain&version=0', {}, /relative name/],
    [`data?${query}&czxid=0x1`, {}, /deleted and recreated/],
    [`data?${query}`, { data: 'x' }, /only the keys text, base64/],
    [`data?${query}`, { base64: '!' }, /valid base64/],
    [`data?${query}`, { text: 'x'.repeat(100_000) }, /jute.maxbuffer/],
    [`acl?${query}`, { acl: [{ scheme: 'world', id: 'anyone', perms: 1 }] }, /lock you out/],
    [`acl?${query}`, { acl: [{ scheme: 'world', id: 'anyone', perms: 32 }] }, /acl\[0\]/],
    [`subtree?${query}`, { znodes: [{ path: '../ana' }] }, /znodes\[0\].path/],
    [`subtree?${query}`, { znodes: [{ path: 'a' }, { path: 'a' }] }, /repeats the path/],
    [`subtree?${query}`, { znodes: [{ path: 'a/b' }] }, /\/plain\/a does not exist/],
    ['constructor', {}, /Not found/],
  ];
  for (const [call, body, error] of invalidRequests)
    assert.match((await ana.put(call, body)).error, error);
  assert.equal(await lastZxid(), zxid);
});

test("a new znode inherits its parent's ACL, and only ADMIN reveals password hashes", async () => {
  await ana.put('znode?path=/ana/new', { text: 'x' });
  assert.deepEqual((await client.getAcl('/ana/new')).acl, ONLY_ANA);
  await client.create('/shared', '');
  await client.setAcl('/shared', [...ONLY_ANA, ...READ_ACL_UNSAFE]);
  const hash = ONLY_ANA[0]?.id.id ?? '';
  for (const call of [
    'znode?path=/shared',
    'subtree?path=/shared',
    `change?${await newestChangeQuery('/shared')}`,
  ]) {
    const response = await anonymous.get(call);
    assert.equal(response.status, 200);
    assert.ok(!JSON.stringify(response).includes(hash), call);
    assert.ok(JSON.stringify(await ana.get(call)).includes(hash), call);
  }
});

test('an undo is conditional on the version, also for a change within a multi', async () => {
  await client.create('/u', 'one');
  const created = await newestChangeQuery('/u');
  await client.multi([setData('/u', 'two'), setData('/u', 'three')]);
  const changed = await newestChangeQuery('/u');
  await client.setData('/u', 'four');
  const detail = await ana.get(`change?${changed}`);
  assert.deepEqual(
    [detail.before.text, detail.after.text, detail.now.text, detail.isSuperseded],
    ['two', 'three', 'four', true],
  );
  assert.equal((await ana.put(`undo?${changed}&version=2`)).status, 409);
  await ana.put(`undo?${changed}&version=${detail.version}`);
  assert.equal(await readText(client, '/u'), 'two');
  await client.setAcl('/u', ONLY_ANA);
  await ana.put(`undo?${await newestChangeQuery('/u')}&version=1`);
  assert.deepEqual((await client.getAcl('/u')).acl, OPEN_ACL_UNSAFE);
  await ana.put(`undo?${created}&version=4`);
  await client.create('/u', 'another');
  assert.match((await ana.put(`undo?${changed}&version=0`)).error, /has since been deleted/);
});

test('a subtree is the same after delete and undo, and after export and import', async () => {
  await client.multi([create('/t'), create('/t/shut', 0, ONLY_ANA), create('/t/shut/open')]);
  await client.create('/t/box', Uint8Array.of(0, 255), { flags: CreateMode.container });
  await client.create('/t/lock', '', { flags: CreateMode.ephemeral });
  await Promise.all(
    Array.from({ length: 600 }, (_, i) => client.create(`/t/${i}`, `\ufeff${'ü'.repeat(i)}`)),
  );
  const { znodes, skipped } = await ana.get('subtree?path=/t');
  assert.deepEqual([znodes.length, skipped], [604, ['/t/lock']]);
  assert.equal((await ana.get('count?path=/t')).isUndoable, true);
  await deleteAll('/t');
  assert.equal(await client.exists('/t'), null);
  assert.equal((await ana.get(`change?${await newestChangeQuery('/t')}`)).isPartial, false);
  await ana.put(`undo?${await newestChangeQuery('/t')}&version=0`);
  assert.deepEqual((await ana.get('subtree?path=/t')).znodes, znodes);

  const { plan } = await ana.put('subtree?path=/copy', { znodes });
  assert.equal(await client.exists('/copy'), null);
  await ana.put(`subtree?path=/copy&plan=${plan}`, { znodes });
  assert.deepEqual((await ana.get('subtree?path=/copy')).znodes, znodes);
  assert.equal(await readText(client, '/copy/1'), '\ufeffü');
  assert.equal((await ana.put(`subtree?path=/copy&plan=${plan}`, { znodes })).status, 409);
});

test('an undo recreates what is missing, and counts what its user may not read', async () => {
  const admin = new WebUiClient(port, withLogin(SUPER_LOGIN));
  const id = { scheme: 'digest', id: computeAuthDigest('other:x', 'sha1') };
  await client.multi(['/p', '/p/open', '/p/shut', '/p/shut/in'].map((it) => create(it)));
  await client.setAcl('/p/shut', [{ perms: Perms.all, id }]);
  const { zxid } = await admin.get('count?path=/p');
  const { token } = await admin.call('DELETE', `subtree?path=/p&zxid=${zxid}&keep=true`);
  const query = await newestChangeQuery('/p');
  await client.create('/p', 'recreated');
  const undo = `undo?${query}&version=0`;

  const preview = await ana.get(`change?${query}`);
  assert.deepEqual([preview.obstacle, preview.below, preview.hidden], [null, 1, 2]);
  assert.doesNotMatch(JSON.stringify(preview), /shut/);
  const partial = { status: 200, existing: ['/p'], hidden: 2, isPartial: false };
  assert.deepEqual(await ana.put(`${undo}&below=1`), partial);
  assert.deepEqual(await admin.put(undo), { ...partial, existing: ['/p', '/p/open'], hidden: 0 });
  assert.notEqual(await client.exists('/p/shut/in'), null);
  assert.equal(await readText(client, '/p'), 'recreated');
  for (const call of [undo, `restore?token=${token}`]) {
    assert.match((await admin.put(call)).error, /already been recreated/);
  }
});

// For some seconds after this test, the history cannot vouch that a delete is complete.
test('a kept delete is restored by its user, even after the history has moved on', async () => {
  await client.multi([create('/k'), create('/k/shut', 0, ONLY_ANA), setData('/k/shut', 'x')]);
  await client.create('/k/box', Uint8Array.of(0, 255), { flags: CreateMode.container });
  await client.create('/k/lock', '', { flags: CreateMode.ephemeral });
  const { znodes } = await ana.get('subtree?path=/k');
  const { zxid } = await ana.get('count?path=/k');
  const { token } = await ana.call('DELETE', `subtree?path=/k&zxid=${zxid}&keep=true`);
  const [grouped, earlier] = (await ana.get('changes?path=/k&group=true')).changes;
  assert.deepEqual([grouped.path, grouped.descendants, earlier.kind], ['/k', 3, 'created']);
  assert.equal((await ana.get('changes?path=/k')).changes[1].kind, 'deleted');
  const { below, ephemerals } = await ana.get(`change?id=${grouped.id}&path=/k`);
  assert.deepEqual([below, ephemerals], [2, ['/k/lock']]);

  // Each of these has its own parent, so that no znode is busy.
  const noise = (i: number): string => `/noise${Math.floor(i / 40)}${'/x'.repeat(i % 40)}`;
  await Promise.all(Array.from({ length: 2500 }, (_, i) => client.create(noise(i), '')));
  assert.deepEqual((await ana.get('changes?path=/k')).changes, []);
  const restore = `restore?token=${token}`;
  assert.equal((await new WebUiClient(port, withLogin(SUPER_LOGIN)).put(restore)).status, 404);
  await client.multi([create('/k')]);
  const restoration = { status: 200, missing: 2, existing: ['/k'] };
  assert.deepEqual(await ana.get(restore), restoration);
  assert.deepEqual(await ana.put(restore), restoration);
  assert.deepEqual((await ana.get('subtree?path=/k')).znodes, znodes);
  assert.equal((await ana.put(restore)).status, 404);
});

test("an import's preview lists the ACLs that it ignores, and confirms no password", async () => {
  await client.multi([create('/i'), create('/i/a', 0, ONLY_ANA), create('/i/b')]);
  const ignored = async (znodes: unknown): Promise<string[]> =>
    (await ana.put('subtree?path=/i', { znodes })).ignoredAcls;
  const digest = (login: string) => ({ scheme: 'digest', id: computeAuthDigest(login, 'sha1') });
  await client.setAcl('/i/b', [...READ_ACL_UNSAFE, { perms: Perms.all, id: digest('bo:his') }]);
  assert.deepEqual(await ignored((await ana.get('subtree?path=/i')).znodes), []);
  const world = { scheme: 'world', id: 'anyone', perms: Perms.read };
  const acl = [world, { ...digest('bo:guess'), perms: Perms.all }];
  assert.deepEqual(await ignored(['a', 'b', 'new'].map((path) => ({ path, acl }))), ['/i/a']);
});

test('an import does not write an ephemeral znode', async () => {
  await client.create('/held', 'mine', { flags: CreateMode.ephemeral });
  const { error } = await ana.put('subtree?path=/held', { znodes: [{ path: '', text: 'x' }] });
  assert.match(error, /Nothing was imported: \/held or its parent is ephemeral/);
});

test('each session has its lock, also far back in the queue', async (t) => {
  const last = new ZooKeeperClient({ connectString: hostPort(ensemble.server(1)) });
  t.after(() => last.close());
  await last.connect();
  await client.create('/queue', '');
  const flags = CreateMode.ephemeralSequential;
  for (let i = 0; i < 8; i += 1) await client.create('/queue/lock-', 'first', { flags });
  await last.create('/queue/lock-', 'ninth', { flags });
  const { sessions }: Sessions = await ana.get('sessions');
  assert.deepEqual(
    sessions.flatMap(({ lock }) => lock ?? []),
    [
      { path: '/queue', kind: 'lock', isHolder: true, identifier: 'first' },
      { path: '/queue', kind: 'lock', isHolder: false, identifier: 'ninth' },
    ],
  );
});

test("a contender's twin is neither listed nor counted", async (t) => {
  const zk = await connect(ensemble.connectString);
  t.after(() => zk.close());
  await zk.lock('/twinned');
  const { count, ephemerals } = await ana.get('count?path=/twinned');
  assert.deepEqual([count, ephemerals.length], [2, 1]);
  const [{ session }] = (await ana.get('lock?path=/twinned')).lock.contenders;
  const holder = await ana.get(`session?id=${session}`);
  assert.deepEqual([holder.ephemerals, holder.paths], [1, ephemerals]);
  await deleteAll('/twinned');
});

test('beside a busy znode, an old change is found, compared and undone', async () => {
  await client.multi([create('/s'), create('/s/Speed'), setData('/s/Speed', '5')]);
  await client.multi([create('/s/dir'), create('/s/dir/limit'), create('/s/speed2', 0, ONLY_ANA)]);
  await client.setData('/s/Speed', '50');
  await deleteAll('/s/dir');
  await client.create('/s/sensor', 'first');
  await client.multi(Array.from({ length: 2500 }, (_, i) => setData('/s/sensor', `${i}`)));

  const { changes, droppedUntilMs } = await anonymous.get('changes?path=/s&text=sPEED');
  assert.deepEqual(
    changes.map(({ kind, path }: Change) => `${kind} ${path}`),
    ['data /s/Speed', 'data /s/Speed', 'created /s/Speed'],
  );
  assert.ok(droppedUntilMs >= changes[0].timeMs);
  const query = `id=${changes[0].id}&path=/s/Speed`;
  const { before, after } = await ana.get(`change?${query}`);
  assert.deepEqual([before, after], [{ text: '5' }, { text: '50' }]);
  await ana.put(`undo?${query}&version=2`);
  assert.equal(await readText(client, '/s/Speed'), '5');

  const [deleted] = (await ana.get('changes?path=/s&group=true&text=limit')).changes;
  assert.equal((await ana.get(`change?id=${deleted.id}&path=/s/dir`)).below, 1);
  assert.match((await ana.get(`changes?path=/&text=${'x'.repeat(201)}`)).error, /text is limited/);
});

test('a create does not show a later value in place of its dropped one', async () => {
  await client.multi([create('/f'), create('/f/sensor')]);
  const query = await newestChangeQuery('/f');
  assert.equal((await ana.get(`change?${query}`)).isAfterLost, false);
  await client.multi(Array.from({ length: 2500 }, (_, i) => setData('/f/sensor', `${i}`)));
  const { after, isAfterLost, isSuperseded } = await ana.get(`change?${query}`);
  assert.deepEqual([after, isAfterLost, isSuperseded], [null, true, true]);
});

test('order and values are optional parameters of a listing', async () => {
  await client.multi([create('/o'), create('/o/10'), create('/o/9'), setData('/o/9', 'nine')]);
  const list = async (query: string): Promise<string[]> =>
    (await anonymous.get(`children?path=/o${query}`)).rows.map(
      ({ path, preview }: Row) => `${path} ${preview}`,
    );
  assert.deepEqual(await list(''), ['/o/10 undefined', '/o/9 undefined']);
  assert.deepEqual((await list('&order=natural&values=true'))[0], '/o/9 nine');
  assert.match((await ana.get('children?path=/o&order=x')).error, /order must be plain or natural/);
});

test('a stream reports its branches as ACLs allow, and a gap in its paths', async (t) => {
  await client.create('/gap', '');
  const stream = await anonymous.live('/gap&branches=/gap%0A/ana%0A/none');
  t.after(stream.close);
  await until('the branches', 60_000, () =>
    stream.text.includes('"descendants":0},"/ana":"forbidden","/none":"missing"}'),
  );
  assert.doesNotMatch(stream.text, /hasGap/);
  await client.multi(Array.from({ length: 2001 }, () => setData('/gap', '')));
  await until('the gap', 60_000, () => stream.text.includes('"hasGap":true'));
});

test('a recursive delete removes only counted znodes, and never part of a subtree', async () => {
  await client.multi([create('/d'), create('/d/a')]);
  const { zxid } = await ana.get('count?path=/d');
  await client.create('/d/a/late', '');
  assert.equal((await ana.call('DELETE', `subtree?path=/d&zxid=${zxid}`)).status, 409);
  await client.setAcl('/d/a', READ_ACL_UNSAFE);
  assert.match((await ana.get('count?path=/d')).error, /lack permission to delete \/d\/a\/late/);
  assert.equal(await client.getAllChildrenNumber('/d'), 2);
});

test('a changed value does not prevent a recursive delete, but a new lock does', async () => {
  await client.multi([create('/w'), create('/w/sensor')]);
  const preview = await ana.get('count?path=/w');
  await client.create('/w/lock', '', { flags: CreateMode.ephemeral });
  assert.equal((await ana.call('DELETE', `subtree?path=/w&zxid=${preview.zxid}`)).status, 409);
  const { zxid, ephemerals } = await ana.get('count?path=/w');
  assert.deepEqual(ephemerals, ['/w/lock']);
  await client.setData('/w/sensor', '0');
  const sensor = until('the sensor to be deleted', 60_000, () =>
    client.setData('/w/sensor', '1').then(
      () => false,
      () => true,
    ),
  );
  assert.equal((await ana.call('DELETE', `subtree?path=/w&zxid=${zxid}`)).status, 200);
  await sensor;
});

test('a stream sends paths but never data, and pauses while an ACL denies access', async (t) => {
  await client.create('/live', '');
  const stream = await anonymous.live('/live');
  t.after(stream.close);
  await client.create('/live/seen', 'payload');
  await until('the changed path', 60_000, () => stream.text.includes('"paths":["/live/seen"]'));
  await Promise.all([client.setAcl('/live', ONLY_ANA), client.create('/live/hidden', '')]);
  await until('the ACL to deny access', 60_000, () => stream.text.includes('"znode":"forbidden"'));
  await client.setAcl('/live', OPEN_ACL_UNSAFE);
  await client.create('/live/again', '');
  await until('the next changed path', 60_000, () => stream.text.includes('/live/again'));
  assert.doesNotMatch(stream.text, /payload|hidden/);
});

test("servers' self-registrations appear only in the history of /ISoS", async () => {
  let path = '';
  for (const name of ['ISoS', 'ISystem0', 'CES0', 'Service0', 'server1']) {
    path = await client.create(`${path}/${name}`, '');
  }
  await client.create('/mine', '');
  await client.delete(path);
  await client.create(path, '');
  assert.equal((await ana.get('changes?path=/')).changes[0].path, '/mine');
  assert.equal((await ana.get('changes?path=/ISoS')).changes[0].path, path);
});

test('an invalid address in an ACL is quoted in the error', async () => {
  const acl = [{ scheme: 'ip', id: '192.168.1', perms: 1 }];
  const { error } = await ana.put('acl?path=/ana&version=0', { acl });
  assert.match(error, /"192.168.1" is not an IP address/);
});

test('a warning about a znode does not reveal its path', async () => {
  await client.create('/ana/private', '');
  for (let i = 0; i < 11; i += 1) await client.create(`/ana/private/${i}${'x'.repeat(10_000)}`, '');
  await client.getChildren('/ana/private');
  const events = JSON.stringify(await anonymous.get('events'));
  assert.match(events, /getChildren of a znode/);
  assert.doesNotMatch(events, /private/);
});

test('an undo does not restore an ACL that would lock the caller out', async () => {
  const admin = new WebUiClient(port, withLogin(SUPER_LOGIN));
  await client.create('/was-shut', '', { acl: READ_ACL_UNSAFE });
  await admin.put('acl?path=/was-shut&version=0', {
    acl: [{ scheme: 'world', id: 'anyone', perms: 31 }],
  });
  const { error } = await ana.put(`undo?${await newestChangeQuery('/was-shut')}&version=1`);
  assert.match(error, /lock you out/);
});

test('a delete too large for the undo history is flagged, before and after it runs', async () => {
  await client.create('/many', '');
  await Promise.all(Array.from({ length: 2100 }, (_, i) => client.create(`/many/${i}`, '')));
  assert.equal((await ana.get('count?path=/many')).isUndoable, false);
  await deleteAll('/many');
  const { below, isPartial } = await ana.get(`change?${await newestChangeQuery('/many')}`);
  assert.ok(isPartial && below >= 999 && below < 2000, `${below} descendants`);
  const undo = `undo?${await newestChangeQuery('/many')}&version=0&below=${below}`;
  await client.create('/meanwhile', '');
  assert.match((await ana.put(undo)).error, new RegExp(`Nothing was undone.* only ${below - 1}`));
  assert.equal(await client.exists('/many'), null);
});

test('the count before a delete warns if it would end the login or cannot be undone', async () => {
  const id = { scheme: 'digest', id: computeAuthDigest('dora:x', 'sha1') };
  const acl = [{ perms: Perms.all, id }];
  const dora = new WebUiClient(port, withLogin('dora:x'));
  const endsLogin = async () => (await dora.get('count?path=/dora')).endsLogin;
  await client.create('/dora', '', { acl });
  assert.equal(await endsLogin(), true);
  await client.create('/doras-too', '', { acl });
  assert.equal(await endsLogin(), false);
  await client.multi([create('/sealed'), create('/sealed/child')]);
  await client.setAcl('/sealed', [{ perms: Perms.all - Perms.create, id }]);
  for (const path of ['/sealed', '/sealed/child']) {
    assert.equal((await dora.get(`count?path=${path}`)).isUndoable, false, path);
  }
});

test('Curator-style services are listed within the ACLs and the limits', async () => {
  const instance = (port: number, more = {}): string =>
    JSON.stringify({ name: 'x', id: 'x', address: 'pi.test', port, ...more });
  await client.create('/services', '');
  await client.create('/services/orders', '');
  await client.create('/services/orders/a', instance(1, { payload: { big: 'x'.repeat(5000) } }));
  await client.create('/services/orders/b', instance(2), { acl: ONLY_ANA });
  await client.create('/services/orders/c', 'not JSON');
  await client.create('/services/private', '', { acl: ONLY_ANA });
  await client.create('/services/private/secret', instance(3));
  const list = (user: WebUiClient, query = '') => user.get(`services?path=/services${query}`);

  const visible = await list(anonymous);
  const [a, b, c] = visible.services[0].instances;
  assert.deepEqual([a.endpoint, a.data, c.endpoint], ['http://pi.test:1', undefined, null]);
  assert.deepEqual(b, { id: 'b', endpoint: null, hidden: true });
  assert.deepEqual(visible.services[1], { path: '/services/private', hidden: true });
  for (const text of ['secret', 'test:2']) {
    assert.equal((await list(anonymous, `&text=${text}`)).services.length, 0, text);
    assert.equal((await list(ana, `&text=${text}`)).services.length, 1, text);
  }
  assert.equal((await list(anonymous, '/private')).isHidden, true);

  const paths = Array.from({ length: 250 }, (_, i) => `/services/orders/n${1000 + i}`);
  await Promise.all(paths.map((path) => client.create(path, instance(4))));
  const { services, hasMore } = await list(ana);
  assert.deepEqual([services.length, services[0].instances.length, hasMore], [1, 200, true]);
  assert.equal((await list(ana, '&text=N1249')).services[0].instances.length, 1);
  await deleteAll('/services');
});
