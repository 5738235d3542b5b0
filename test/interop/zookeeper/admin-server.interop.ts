/**
 * Compares the AdminServer with that of Apache ZooKeeper. Every command in every state has the
 * same keys, types and layout, and published health checks give the same result for both.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { Perms } from '../../../node/core/tree/acl/acl.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { COMMAND_NAMES } from '../../../node/server/admin/commands/command-site.ts';
import { restoreBackup } from '../../../node/storage/apache/backup-file.ts';
import {
  ADMIN_CONFIG,
  awaitAdminPort,
  httpRequest,
  openRequest,
} from '../../helpers/admin/admin-port.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { isZooKeeper39 } from '../../helpers/apache/versions.ts';
import {
  assertSameTrees,
  type ClientTree,
  computeTreeDigest,
  connectClient,
  readTree,
} from '../../helpers/clients/client-tree.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { SERVLET_API } from '../../helpers/interop/software.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { run, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { computeShape, isKnownDifference } from './admin-server-shapes.ts';

const JETTY = ['server', 'servlet', 'util', 'util-ajax', 'http', 'io', 'security'];
const DEBIAN_JARS = [SERVLET_API, ...JETTY.map((part) => `/usr/share/java/jetty9-${part}.jar`)];
/** These need a login, and have their own test. */
const BACKUP_COMMANDS = /^(snap|rest)/;
const SNAPSHOT = '/commands/snapshot?streaming=true';
const NO_RATE_LIMIT = 'admin.rateLimiterIntervalInMS=0';
const BACKUP_LOGIN = 'backup:secret';
const CALLS = [...COMMAND_NAMES.flat(), 'stmk?traceMask=306', 'stmk?traceMask=x', 'RUOK', 'ruok/'];
const BYTE_IDENTICAL = /^(ruok|RUOK|isro|[gs]tmk|[cso]rst|wchs)/;
const IDENTICAL_EXCEPT_NUMBERS = /^(wch[cp]|voting_view|lead|dirs|obsr)/;

/** Each check, and whether it passes without a quorum. */
const HEALTH_CHECKS: ReadonlyArray<readonly [script: string, passesAlways: boolean]> = [
  // Taken from Bitnami's chart, SigNoz, Docker images, Canonical's operator and Solr scripts.
  ['curl -s -m 2 $URL/commands/ruok | grep ruok', true],
  ['curl -s -m 2 $URL/commands/ruok | grep error | grep null', false],
  ['curl -fs $URL/commands/stat && curl -fsI $URL/commands/ruok', true],
  [`curl -s $URL/commands/srvr | grep '"version" : "3\\.[0-9]*\\.[0-9]*-'`, false],
  ['! curl -s $URL/commands/srvr | grep "not currently serving requests"', false],
  [`curl -s $URL/commands/mntr | grep '"server_state" : "[a-z]*"'`, false],
];

interface Target {
  readonly ensemble: Ensemble;
  readonly ports: readonly number[];
}

interopTest('AdminServer: standalone', ['zookeeper', 'adminServer'], () =>
  withBoth(1, async (apache, picket) => {
    await compareAs('standalone', apache, picket);
    const index = async ({ ports: [port = 0] }: Target) =>
      (await httpRequest(port, '/commands')).text;
    const links = await index(picket);
    const linksOf38 = links.replace(/.*>(snapshot|restore)<.*\n.*\n/g, '');
    assert.equal(isZooKeeper39 ? links : linksOf38, await index(apache));
    if (!isZooKeeper39) return;
    await compareBackups(apache, picket);
    const quotaMetrics = await useQuotas(apache);
    assert.equal(quotaMetrics.length, 9);
    assert.deepEqual(await useQuotas(picket), quotaMetrics);
  }),
);

interopTest('AdminServer: in an ensemble', ['zookeeper', 'adminServer'], () =>
  withBoth(3, async (apache, picket) => {
    for (const mode of ['leader', 'follower', 'observer']) await compareAs(mode, apache, picket);
    for (const { ensemble } of [apache, picket]) {
      await ensemble.kill(2);
      await until('loss of quorum', 30_000, async () => (await ensemble.mode(1)) === undefined);
    }
    await compare('looking', apache.ports[0] ?? 0, picket.ports[0] ?? 0);
  }),
);

async function withBoth(count: number, body: (apache: Target, picket: Target) => Promise<void>) {
  const options = { observers: count === 1 ? 0 : 1 };
  const adminPorts = await claimPorts(count);
  const apacheResult = ApacheEnsemble.start(count, {
    ...options,
    adminPorts,
    jars: isZooKeeper39 ? [] : DEBIAN_JARS,
    config: [NO_RATE_LIMIT, 'enforceQuota=true'],
  });
  await withEnsemble(apacheResult, async (apache) => {
    const ensemble = await PicketEnsemble.start(count, {
      ...options,
      config: [...STABLE_LEADER, ...ADMIN_CONFIG, NO_RATE_LIMIT],
    });
    await withEnsemble(Promise.resolve(ensemble), async () => {
      const ports = await Promise.all(
        ensemble.servers.map(({ sid }) => awaitAdminPort(ensemble, sid)),
      );
      await body({ ensemble: apache, ports: adminPorts }, { ensemble, ports });
    });
  });
}

/**
 * Compares the two servers that are in `mode`. Each first gets a client with an ephemeral, a watch
 * and enough writes for a digest.
 */
async function compareAs(mode: string, apache: Target, picket: Target): Promise<void> {
  const clients: ZooKeeperClient[] = [];
  const prepare = async ({ ensemble, ports }: Target): Promise<number> => {
    const modes = await Promise.all(ensemble.servers.map(({ sid }) => ensemble.mode(sid)));
    const index = modes.indexOf(mode);
    const connectString = `127.0.0.1:${ensemble.servers[index]?.clientPort}`;
    const client = new ZooKeeperClient({ connectString });
    clients.push(client);
    await client.connect();
    await client.create('/held', '', { flags: CreateMode.ephemeral });
    await Promise.all(Array.from({ length: 130 }, () => client.setData('/held', 'x')));
    await client.getData('/held', true);
    return ports[index] ?? 0;
  };
  try {
    await compare(mode, await prepare(apache), await prepare(picket));
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function compare(mode: string, apachePort: number, picketPort: number): Promise<void> {
  const differences = new Set<string>();
  for (const call of CALLS.filter((name) => !BACKUP_COMMANDS.test(name))) {
    const apacheResult = await httpRequest(apachePort, `/commands/${call}`);
    const picketResult = await httpRequest(picketPort, `/commands/${call}`);
    assert.deepEqual(
      [picketResult.status, picketResult.headers['content-type']],
      [200, 'application/json'],
    );
    const name = COMMAND_NAMES.find((names) => names.includes(call))?.[0] ?? call;
    if (apacheResult.status !== 200) {
      differences.add(`${mode} ${name} status ${apacheResult.status}`);
      continue;
    }
    if (BYTE_IDENTICAL.test(call) || JSON.parse(apacheResult.text).error !== null) {
      assert.equal(picketResult.text, apacheResult.text);
    }
    if (IDENTICAL_EXCEPT_NUMBERS.test(call)) {
      assert.equal(
        picketResult.text.replace(/-?\d+/g, 'N'),
        apacheResult.text.replace(/-?\d+/g, 'N'),
      );
    }
    const [expected, actual] = [computeShape(apacheResult.text), computeShape(picketResult.text)];
    for (const it of expected) if (!actual.has(it)) differences.add(`${mode} ${name} lacks ${it}`);
    for (const it of actual) if (!expected.has(it)) differences.add(`${mode} ${name} adds ${it}`);
  }
  const unknown = [...differences].filter((it) => !isKnownDifference(it));
  assert.deepEqual(unknown, []);
  for (const [script, passesAlways] of HEALTH_CHECKS) {
    for (const port of [apachePort, picketPort]) {
      const env = { ...process.env, no_proxy: '*', URL: `http://localhost:${port}` };
      const { status } = spawnSync('sh', ['-c', script], { env });
      assert.equal(status === 0, passesAlways || mode !== 'looking', `${mode}: ${script}`);
    }
  }
}

/** Exceeds a soft and a hard quota, and returns the quota metrics. */
async function useQuotas({ ensemble, ports: [port = 0] }: Target): Promise<[string, unknown][]> {
  const limits = {
    '/soft': 'count=1,bytes=-1',
    '/app': null,
    '/app/a': 'count=9,bytes=9=;byteHardLimit=4;countHardLimit=1',
    '/app/b': 'count=20,bytes=300',
  };
  const client = await connectClient(ensemble, [1]);
  try {
    await client.addAuth('digest', BACKUP_LOGIN);
    for (const [path, limit] of Object.entries(limits)) {
      await client.create(path, 'abc');
      const quota = `/zookeeper/quota${path}`;
      await client.create(quota, '');
      if (limit === null) continue;
      await client.create(`${quota}/zookeeper_limits`, limit);
      await client.create(`${quota}/zookeeper_stats`, 'count=0,bytes=0');
    }
    await client.create('/soft/more', 'de');
    await assert.rejects(client.create('/app/a/both', 'de'), { name: 'QuotaExceeded' });
    await assert.rejects(client.setData('/app/a', 'abcde'), { name: 'QuotaExceeded' });
    const metrics = JSON.parse((await httpRequest(port, '/commands/monitor')).text);
    return Object.entries(metrics)
      .filter(([name]) => name.includes('quota'))
      .sort();
  } finally {
    await client.close();
  }
}

/** Both answer `snapshot` requests and `picket backup` alike, and each loads the other's file. */
async function compareBackups(apache: Target, picket: Target): Promise<void> {
  const login = { headers: { authorization: `digest ${BACKUP_LOGIN}` } };
  const askBoth = (call = {}) =>
    Promise.all([apache, picket].map(({ ports: [port = 0] }) => httpRequest(port, SNAPSHOT, call)));
  const [first, second] = await askBoth();
  assert.deepEqual([second?.status, second?.text], [401, first?.text]);
  assert.equal(first?.status, 401);
  const statuses = (await askBoth(login)).map(({ status }) => status);
  assert.deepEqual(statuses, [200, 401], 'only ZooKeeper accepts any login while / is open');
  const dir = tempDir();
  const loginFile = path.join(dir, 'login');
  fs.writeFileSync(loginFile, BACKUP_LOGIN, { mode: 0o600 });
  const backUp = async ({ ensemble, ports: [port = 0] }: Target, name: string) => {
    const tree = await withBackupUser(ensemble, async (client) => {
      await client.setAcl('/', [{ perms: Perms.all, id: { scheme: 'auth', id: '' } }]);
      await client.create(`/${name}`, name);
    });
    const response = await openRequest(port, SNAPSHOT, login);
    const bytes = await buffer(response);
    const file = path.join(dir, name);
    fs.writeFileSync(file, bytes);
    const loaded = await restoreBackup(file, { mustMatchDigests: true, onProgress: () => {} });
    const { last_zxid, snapshot_size, 'content-type': type } = response.headers;
    assert.deepEqual(
      [type, last_zxid, snapshot_size],
      ['application/octet-stream', formatZxid(loaded.tree.lastZxid), String(bytes.length)],
    );
    assert.equal(BigInt(`0x${loaded.tree.digest.text}`), computeTreeDigest(tree), name);
    const stored = `${file}.backup`;
    const options = ['--url', `http://127.0.0.1:${port}`, '--login-file', loginFile];
    const report = await picketOutput(['backup', stored, ...options, '--allow-same-disk']);
    assert.match(report, new RegExp(`^digest +${loaded.tree.digest.text}$`, 'm'));
    assert.equal(/^ensemble +unknown$/m.test(report), name === 'from-apache', report);
    return { file: stored, tree };
  };
  await backUp(apache, 'from-apache');
  const { file, tree } = await backUp(picket, 'from-picket');
  await run('curl', [
    ...['-fsS', '--noproxy', '*', '-H', `Authorization: ${login.headers.authorization}`],
    ...['-H', 'Content-Type: application/octet-stream', '--data-binary', `@${file}`],
    `http://127.0.0.1:${apache.ports[0]}/commands/restore`,
  ]);
  assertSameTrees([tree, await withBackupUser(apache.ensemble, async () => {})], [1, 1]);
}

/** Returns the tree after `action`. */
async function withBackupUser(
  ensemble: Ensemble,
  action: (client: ZooKeeperClient) => Promise<void>,
): Promise<ClientTree> {
  const client = await connectClient(ensemble, [1]);
  try {
    await client.addAuth('digest', BACKUP_LOGIN);
    await action(client);
    return await readTree(client);
  } finally {
    await client.close();
  }
}
