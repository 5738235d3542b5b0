/**
 * Compares the AdminServer with that of Debian's ZooKeeper. Every command in every state has the
 * same keys, types and layout, and published health checks give the same result for both.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { COMMAND_NAMES } from '../../node/admin/commands/command-site.ts';
import { ZooKeeperClient } from '../../node/client/zookeeper-client.ts';
import { CreateMode } from '../../node/core/request/requests.ts';
import { ADMIN_CONFIG, adminPortOf, httpRequest } from '../helpers/admin/admin-port.ts';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { claimPorts, until } from '../helpers/system/processes.ts';
import { isKnownDifference, shapeOf } from './admin-server-shapes.ts';
import { interopTest, withEnsemble } from './harness.ts';
import { SERVLET_API } from './software.ts';

const JETTY = ['server', 'servlet', 'util', 'util-ajax', 'http', 'io', 'security'];
const JARS = [SERVLET_API, ...JETTY.map((part) => `/usr/share/java/jetty9-${part}.jar`)];
/** Added in ZooKeeper 3.9. */
const NEWER = /^(snap|rest)/;
const CALLS = [...COMMAND_NAMES.flat(), 'stmk?traceMask=306', 'stmk?traceMask=x', 'RUOK', 'ruok/'];
const SAME_TO_THE_BYTE = /^(ruok|RUOK|isro|[gs]tmk|[cso]rst|wchs)/;
const SAME_BUT_FOR_NUMBERS = /^(wch[cp]|voting_view|lead|dirs|obsr)/;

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

interface Side {
  readonly ensemble: Ensemble;
  readonly ports: readonly number[];
}

interopTest('AdminServer: standalone', ['zookeeper', 'adminServer'], () =>
  withBoth(1, async (apache, picket) => {
    await compareAs('standalone', apache, picket);
    const index = async ({ ports: [port = 0] }: Side) =>
      (await httpRequest(port, '/commands')).text;
    const ours = (await index(picket)).replace(/.*>(snapshot|restore)<.*\n.*\n/g, '');
    assert.equal(ours, await index(apache));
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

async function withBoth(count: number, body: (apache: Side, picket: Side) => Promise<void>) {
  const options = { observers: count === 1 ? 0 : 1 };
  const adminPorts = await claimPorts(count);
  const theirs = ApacheEnsemble.start(count, { ...options, adminPorts, jars: JARS });
  await withEnsemble(theirs, async (apache) => {
    const ensemble = await PicketEnsemble.start(count, { ...options, config: ADMIN_CONFIG });
    await withEnsemble(Promise.resolve(ensemble), async () => {
      const ports = await Promise.all(
        ensemble.servers.map(({ sid }) => adminPortOf(ensemble, sid)),
      );
      await body({ ensemble: apache, ports: adminPorts }, { ensemble, ports });
    });
  });
}

/** Both servers get a client with an ephemeral, a watch and enough writes for a digest. */
async function compareAs(mode: string, apache: Side, picket: Side): Promise<void> {
  const clients: ZooKeeperClient[] = [];
  const prepare = async ({ ensemble, ports }: Side): Promise<number> => {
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
  for (const call of CALLS.filter((name) => !NEWER.test(name))) {
    const theirs = await httpRequest(apachePort, `/commands/${call}`);
    const ours = await httpRequest(picketPort, `/commands/${call}`);
    assert.deepEqual([ours.status, ours.headers['content-type']], [200, 'application/json']);
    const name = COMMAND_NAMES.find((names) => names.includes(call))?.[0] ?? call;
    if (theirs.status !== 200) {
      differences.add(`${mode} ${name} status ${theirs.status}`);
      continue;
    }
    if (SAME_TO_THE_BYTE.test(call) || JSON.parse(theirs.text).error !== null) {
      assert.equal(ours.text, theirs.text);
    }
    if (SAME_BUT_FOR_NUMBERS.test(call)) {
      assert.equal(ours.text.replace(/-?\d+/g, 'N'), theirs.text.replace(/-?\d+/g, 'N'));
    }
    const [wanted, got] = [shapeOf(theirs.text), shapeOf(ours.text)];
    for (const it of wanted) if (!got.has(it)) differences.add(`${mode} ${name} lacks ${it}`);
    for (const it of got) if (!wanted.has(it)) differences.add(`${mode} ${name} adds ${it}`);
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
