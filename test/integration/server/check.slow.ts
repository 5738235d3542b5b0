/** `picket check` with real directories and ports. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { formatProblem } from '../../../node/common/config/config-error.ts';
import { readConfig, readConfigText } from '../../../node/common/config/load-config.ts';
import { checkConfig } from '../../../node/tools/cli/check/check-command.ts';
import { checkPortNumbers } from '../../../node/tools/management/checks/port-findings.ts';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';

const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
/** Addresses that are reserved for documentation. Nothing is sent to them. */
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=192.0.2.10${sid}:2888:3888`);
const [port = 0] = await claimPorts(1);
let home: ServerHome;

beforeEach(() => {
  home = new ServerHome();
});
afterEach(() => home.remove());

function write(name: string, text = ''): string {
  const file = path.join(home.dir, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
  return file;
}

async function check(lines: readonly string[] = [], dataDir = home.dataDir) {
  const defaults = ['picket.trial=true', 'initLimit=5', 'syncLimit=2', 'admin.enableServer=false'];
  home.configure(port, [...defaults, ...lines], dataDir);
  const { problems, warnings } = (await checkConfig(home.configFile)).findings;
  return { errors: problems.map(formatProblem).join('\n'), warnings: warnings.join('\n') };
}

test('prints all findings, errors first, and one line for unneeded keys', () => {
  write('data/version-2/log.1');
  home.configure(port, [
    ...['snapCount=1', 'Synclimit=2', 'autopurge.purgeInterval=1', 'picket.trial=true'],
    ...['picket.mqtt.url=mqtt://127.0.0.1', 'picket.mqtt.username=u'],
    `picket.mqtt.passwordFile=${write('password')}`,
    ...[`metricsProvider.className=${PROMETHEUS}`, `metricsProvider.httpPort=${port}`],
  ]);
  const command = ['-c', '"$0" "$@" 2>&1', process.execPath, MAIN, 'check', 'zoo.cfg'];
  const { status, stdout } = spawnSync('sh', command, { cwd: home.dir, encoding: 'utf8' });
  const expected = [
    /^zoo.cfg:2: .*contains Apache ZooKeeper data.*/,
    /zoo.cfg:11: .*the file is empty/,
    /zoo.cfg:13: .*is also the client port.*/,
    /warning: zoo.cfg:6: .*did you mean syncLimit.*/,
    /note: .*snapCount, autopurge.purgeInterval\n$/,
  ];
  assert.match(stdout, new RegExp(expected.map(({ source }) => source).join('\n')));
  assert.equal(status, 2);
});

test('warns if the service registry uses the default AdminServer or host agent port', () => {
  const key = `picket.cluster.keyFile=${write('key', 'k'.repeat(44))}`;
  for (const number of [8080, 4888]) {
    home.configure(port, [key, `picket.isos.port=${number}`]);
    const parsed = readConfig(readConfigText(home.configFile), { file: home.configFile });
    checkPortNumbers(parsed);
    assert.match(parsed.findings.warnings.join(), new RegExp(`${number} is also the \\w+ port`));
  }
});

test('--json prints errors on stdout and keeps the exit code', async () => {
  for (const [file, key] of [
    [write('zoo.cfg', `dataDir=${home.dataDir}\ntickTime=soon`), 'tickTime'],
    [path.join(home.dir, 'missing.cfg'), 'file'],
  ] as const) {
    const { code, stdout, stderr } = await runPicket(['check', '--json', file]);
    const { valid, findings } = JSON.parse(stdout);
    assert.deepEqual([code, valid, stderr], [2, false, '']);
    assert.deepEqual([findings[0].severity, findings[0].key], ['error', key]);
  }
});

test('says so if no client port is configured', async () => {
  const command = ['check', write('zoo.cfg', `dataDir=${home.dataDir}`)];
  assert.match((await runPicket(command)).stdout, /server 1, no client port,/);
});

test('accepts clientPortAddress after the plain port is removed', async () => {
  const run = async (...extra: string[]) => {
    const lines = [`dataDir=${home.dataDir}`, 'secureClientPort=2281', 'picket.isos.port=2058'];
    const file = write('zoo.cfg', [...lines, 'clientPortAddress=127.0.0.1', ...extra].join('\n'));
    const { code, stdout, stderr } = await runPicket(['check', file]);
    assert.equal(code, 0, stderr);
    return `${stderr}${stdout}`;
  };
  assert.match(await run(), /clientPortAddress: does not apply to the secure port/);
  const confined = await run('secureClientPortAddress=127.0.0.1');
  assert.doesNotMatch(confined, /does not apply/);
  assert.match(confined, /server 1, TLS clients on port 2281,/);
  // The registry stays on loopback, where other users of the board still reach it.
  assert.match(confined, /^security: nothing is left open to other machines$/m);
});

test('accepts a valid file without creating anything', async () => {
  const findings = await check(['picket.supervisor.port=/dev/not-wired']);
  assert.deepEqual(findings, { errors: '', warnings: '' });
  assert.deepEqual(fs.readdirSync(home.dir), ['zoo.cfg']);
});

test("only warns about a running server, and rejects another server's journal", async () => {
  await check();
  const server = await home.serve();
  try {
    const own = await check();
    assert.match(own.warnings, new RegExp(`^.* is in use by process ${server.pid}.*$`));
    const other = await check([], path.join(home.dir, 'other'));
    // Released playbooks match the end of this warning.
    assert.match(other.warnings, /:3: clientPort: the client port \d+ is taken now$/);
    assert.equal(own.errors + other.errors, '');
  } finally {
    await server.stop();
  }
  write('data/myid', '2');
  assert.match((await check()).errors, /belongs to server 1, but this is server 2/);
});

test('warns once about an address that is not available yet', async () => {
  write('data/myid', '1');
  const { errors, warnings } = await check(SERVERS);
  assert.equal(errors, '');
  assert.match(warnings, /^.*server\.1: .* is not an address of this machine.*would wait for it$/);
});

test("warns of a wrong myid if its address is not local but another server's is", async () => {
  write('data/myid', '1');
  const localLine = `server.4=${os.hostname()}:2888:3888`;
  assert.match(
    (await check([...SERVERS, localLine])).warnings,
    /myid is 1, but server\.4 names this/,
  );
  const valid = ['server.1=127.0.0.1:2889:3889', ...SERVERS.slice(1), localLine];
  assert.doesNotMatch((await check(valid)).warnings, /myid/);
});

test('checks only the file on a machine that is not one of its servers', async () => {
  const { errors, warnings } = await check([...SERVERS, `picket.cluster.keyFile=${home.dir}/key`]);
  assert.equal(errors, '');
  assert.match(warnings, /only the file is checked\n.*key does not exist/);
  assert.match(
    (await check([...SERVERS, 'server.4={{ ip }}:1:2'])).errors,
    /is an unexpanded template/,
  );
});

test('reports a myid.txt, and a dataDir under a file', async () => {
  const file = write('data/myid.txt', '1');
  assert.match((await check(SERVERS)).errors, /rename .*myid\.txt to myid/);
  assert.match((await check([], path.join(file, 'data'))).errors, /myid\.txt is not a directory/);
});
