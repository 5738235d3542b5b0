/** What another machine learns from every port of a closed server, and what admits it. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { test } from 'node:test';
import { sendFourLetterWord } from '../../../node/client/session/four-letter-word.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ACCESS_PATH, SUPER_ONLY_ACL } from '../../../node/core/tree/access-znodes.ts';
import { COMMAND_NAMES } from '../../../node/server/admin/commands/command-site.ts';
import { API_ROUTES } from '../../../node/server/admin/web-ui/calls/routes.ts';
import { FOUR_LETTER_WORDS } from '../../../node/server/admin/words/four-letter.ts';
import {
  type HttpCall,
  httpRequest,
  openRequest,
  SUPER_LOGIN,
  withLogin,
} from '../../helpers/admin/admin-port.ts';
import {
  BOARD_ADDRESS,
  LAPTOP_ADDRESS,
  PORTS,
  startClosedServer,
} from '../../helpers/admin/closed-server.ts';
import { ANA, ONLY_ANA, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { until } from '../../helpers/system/processes.ts';

const PLANTED = 'planted';
const BOB = 'bob:correct horse battery';
const ALLOW = `sudo picket allow ${LAPTOP_ADDRESS}`;
const PROXIED = { headers: { 'x-forwarded-for': '127.0.0.1' } };
const STREAMS = ['/api/live', '/api/registry'];
const PATHS = [
  ...['/', '/metrics', '/commands', '/ISoS'],
  ...COMMAND_NAMES.flat().map((name) => `/commands/${name}`),
  ...Object.keys(API_ROUTES).map((name) => `/api/${name}`),
];

/** The answer, or for a stream its first event. Empty if the port does not speak HTTP. */
async function fetchText(port: number, path: string, call: HttpCall): Promise<string> {
  const query = path.startsWith('/api/') ? '?path=/&text=plant' : '';
  let text = '';
  try {
    for await (const chunk of await openRequest(port, `${path}${query}`, call)) {
      text += chunk;
      if (STREAMS.includes(path) && text.includes('data: ')) break;
    }
  } catch {}
  return text;
}

function ask(port: number, word: string): Promise<string> {
  // The padding is the argument of `stmk`, and completes the header that a peer port waits for.
  return new Promise((resolve) => {
    let text = '';
    const socket = net.connect(port, '127.0.0.1').end(word.padEnd(12, '\0'));
    socket.on('data', (chunk) => (text += chunk)).on('error', () => undefined);
    socket.on('close', () => resolve(text));
  });
}

/** Resolves once the stream is open. */
async function openStream(port: number, path: string, call: HttpCall = {}) {
  const response = await openRequest(port, path, call);
  assert.equal(response.statusCode, 200);
  response.on('error', () => undefined).resume();
  return response;
}

test('the ports of a closed server', { skip: namespacesSkipReason() }, async (t) => {
  const { board, laptop, picket, addUser, fromBoard, fromLaptop } = await startClosedServer(t, [
    `picket.http.admittedProxies=${LAPTOP_ADDRESS}0,::1`,
  ]);
  const listening = await board.sh('ss -Htln');
  const numbers = [...listening.matchAll(/:(\d+) /g)].map(([, port]) => Number(port));
  assert.deepEqual(new Set(numbers), new Set([...Object.values(PORTS), 2888, 3888]));
  const ports = new Map<number, number>();
  for (const number of numbers) ports.set(number, await fromLaptop(number));
  const [client = 0, admin = 0, registry = 0, metrics = 0] = Object.values(PORTS).map((it) =>
    ports.get(it),
  );
  const [ownClient, ownAdmin] = [await fromBoard(PORTS.client), await fromBoard(PORTS.admin)];
  const askOwn = (word: string) =>
    sendFourLetterWord(word, { host: '127.0.0.1', port: ownClient, timeoutMs: 10_000 });

  const owner = new ZooKeeperClient({ connectString: `127.0.0.1:${ownClient}` });
  await owner.connect();
  t.after(() => owner.detach());
  await owner.addAuth('digest', SUPER_LOGIN);
  await owner.create(`/${PLANTED}`, `${PLANTED} data`);
  await owner.create(`/${PLANTED}/lock-`, '', { flags: CreateMode.ephemeralSequential });
  await owner.create('/ana', '', { acl: ONLY_ANA });
  await owner.create(`/zookeeper/quota/${PLANTED}`, '');
  await owner.create(
    `/zookeeper/quota/${PLANTED}/zookeeper_limits`,
    'count=-1,bytes=-1=;byteHardLimit=99',
  );
  await owner.create(`/zookeeper/quota/${PLANTED}/zookeeper_stats`, 'count=0,bytes=0');
  await assert.rejects(owner.setData(`/${PLANTED}`, 'x'.repeat(100)));
  await owner.getData(`/${PLANTED}`, () => {});
  const declared = await httpRequest(await fromBoard(PORTS.registry), `/ISoS/${PLANTED}`, {
    method: 'PUT',
  });
  assert.equal(declared.status, 201);
  const secrets = [PLANTED, owner.sessionId.toString(16), owner.sessionId.toString()];

  /** The requests whose answers contain a secret, such as `2181 cons`. */
  const sweep = async (call: HttpCall = {}): Promise<string[]> => {
    const leaks: string[] = [];
    for (const [number, port] of ports) {
      for (const request of [...FOUR_LETTER_WORDS, ...PATHS]) {
        // These would erase what the later sweeps look for.
        if (/srst|\/stat_reset/.test(request)) continue;
        const text = await (request[0] === '/'
          ? fetchText(port, request, call)
          : ask(port, request));
        if (secrets.some((it) => text.includes(it))) leaks.push(`${number} ${request}`);
      }
    }
    return leaks;
  };
  const assertIncludes = (leaks: string[], expected: string[]): void =>
    assert.deepEqual(
      expected.filter((it) => !leaks.includes(it)),
      [],
    );
  const overHttp = [
    ...['children', 'search', 'locks', 'changes', 'registry'].map((it) => `8080 /api/${it}`),
    ...['dump', 'cons', 'wchp'].map((it) => `8080 /commands/${it}`),
    '8081 /ISoS',
  ];

  await t.test('a stranger gets no znode, path or session, but health and metrics', async () => {
    assert.deepEqual(await sweep(), []);
    assert.deepEqual(await sweep(withLogin(ANA)), [], 'a login that only an ACL names');
    assert.equal(await ask(client, 'ruok'), 'imok');
    assert.match(await ask(client, 'mntr'), /^zk_znode_count\t\d+$/m);
    assert.match((await httpRequest(metrics, '/metrics')).text, /^znode_count \d+$/m);
    for (const name of ['ruok', 'server_stats', 'monitor', 'leader'])
      assert.equal(JSON.parse((await httpRequest(admin, `/commands/${name}`)).text).error, null);
    assert.match(await laptop.output(['status', '--server', BOARD_ADDRESS]), /Leader: server 1/);
  });

  await t.test('each refusal names the address and the command', async () => {
    for (const word of ['cons', 'conf', 'srst'])
      assert.match(await ask(client, word), new RegExp(`^${word} is not executed .*${ALLOW}\n$`));
    const calls = [
      [admin, '/api/me'],
      [admin, '/commands/srst'],
      [registry, '/ISoS'],
    ] as const;
    for (const [port, path] of calls) {
      const { status, text } = await httpRequest(port, path);
      assert.deepEqual([status, JSON.parse(text).error.endsWith(ALLOW)], [401, true], path);
    }
    const countRefusals = async (): Promise<number> => {
      const { refused } = JSON.parse(await picket('allow', '--json'));
      assert.equal(refused[0].address, LAPTOP_ADDRESS);
      return refused[0].count;
    };
    const count = await countRefusals();
    await ask(client, 'dump');
    await httpRequest(registry, '/ISoS');
    await httpRequest(registry, '/ISoS', PROXIED);
    assert.equal(await countRefusals(), count + 2);
  });

  await t.test('an allowed address gets everything, until it is removed', async () => {
    await picket('allow', LAPTOP_ADDRESS);
    assertIncludes(await sweep(), [
      ...overHttp,
      ...['cons', 'dump', 'wchp', 'mntr'].map((it) => `2181 ${it}`),
      ...['7000 /metrics', '8080 /commands/monitor'],
    ]);
    // Neither an allowed address nor loopback admits the visitors of a proxy.
    for (const port of [admin, ownAdmin]) {
      const { status, text } = await httpRequest(port, '/commands/dump', PROXIED);
      assert.equal(status, 401);
      assert.match(text, /config set picket\.http\.admittedProxies=10\.99\.0\.20,::1,\d/);
    }
    assert.doesNotMatch((await httpRequest(metrics, '/metrics', PROXIED)).text, /planted/);
    const curl = 'curl -sH "Via: proxy" "http://[::1]:8080/api/children?path=/"';
    assert.match(await board.sh(curl), /planted/);

    const streams = [
      await openStream(admin, '/api/live'),
      await openStream(registry, '/ISoS?live'),
    ];
    const own = await openStream(ownAdmin, '/api/live');
    t.after(() => own.destroy());
    assert.ok((await askOwn('cons')).includes(LAPTOP_ADDRESS));
    await picket('allow', '--remove', LAPTOP_ADDRESS);
    await until('the streams to end', 10_000, () => streams.every((it) => it.destroyed));
    const hasNoSession = async () => !(await askOwn('cons')).includes(LAPTOP_ADDRESS);
    await until('its sessions to end', 10_000, hasNoSession);
    assert.equal(own.destroyed, false);
  });

  await t.test('a login admits to HTTP, until its user is removed', async () => {
    await addUser('bob', BOB.slice('bob:'.length));
    const leaks = await sweep(withLogin(BOB));
    assertIncludes(leaks, overHttp);
    assert.ok(!leaks.some((it) => it.startsWith('2181')));
    const proxied = withLogin(BOB, PROXIED.headers);
    const stream = await openStream(registry, '/ISoS?live', proxied);
    await picket('user', 'remove', 'bob');
    await until('the stream to end', 10_000, () => stream.destroyed);
    assert.equal((await httpRequest(registry, '/ISoS', proxied)).status, 401);
  });

  await t.test('the web UI hides the access znodes, also from the super user', async () => {
    const ui = new WebUiClient(ownAdmin, withLogin(SUPER_LOGIN));
    assert.ok(await owner.exists(ACCESS_PATH));
    const config = 'path=/zookeeper/config';
    for (const call of ['children', 'search', 'subtree', 'changes']) {
      const response = await ui.get(`${call}?${config}&text=e`);
      assert.equal(response.status, 200);
      assert.doesNotMatch(JSON.stringify(response), /access|addresses/, call);
    }
    assert.equal((await ui.get(`children?${config}`)).count, 0);
    assert.equal((await ui.get(`znode?path=${ACCESS_PATH}`)).status, 404);
  });

  await t.test('a backup needs access to every znode, and to the users if any', async () => {
    const backUp = async (login: string) =>
      (await httpRequest(ownAdmin, '/commands/snapshot', withLogin(login))).status;
    await owner.setAcl('/', ONLY_ANA);
    assert.equal(await backUp(ANA), 200);
    await owner.create('/hidden', '', { acl: SUPER_ONLY_ACL });
    assert.equal(await backUp(ANA), 403);
    await owner.delete('/hidden');
    await addUser('bob', BOB.slice('bob:'.length));
    assert.deepEqual([await backUp(ANA), await backUp(SUPER_LOGIN)], [403, 200]);
  });
});
