/**
 * The playbooks and zkServer.sh of the last release read these fields and lines. Never change a
 * pattern here: released playbooks also install later versions.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { NameResolver } from '../../../node/server/net/names.ts';
import { checkConfig, listFindings } from '../../../node/tools/cli/check/check-command.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';

const [port = 0, quorumPort = 0, electionPort = 0] = await claimPorts(3);
let home: ServerHome;

beforeEach(() => {
  home = new ServerHome();
});
afterEach(() => home.remove());

/** Checks the zoo.cfg of board1 with a fake resolver. Returns the warning about its host name. */
async function hostWarning(lookUp: NameResolver['lookUp'], isOwn: boolean) {
  const servers = [1, 2, 3].map((sid) => `server.${sid}=board${sid}:${quorumPort}:${electionPort}`);
  home.configure(port, ['picket.trial=true', 'initLimit=5', 'syncLimit=2', ...servers]);
  fs.mkdirSync(home.dataDir);
  fs.writeFileSync(path.join(home.dataDir, 'myid'), '1');
  const names: NameResolver = {
    lookUp: async (host) => (host === 'board1' ? lookUp(host) : [host]),
    isOwn: async (address) => isOwn || address === '127.0.0.1',
  };
  const findings = listFindings(await checkConfig(home.configFile, names));
  const finding = findings.find(({ key }) => key === 'server.1') ?? assert.fail('no warning');
  const { text: _, ...fields } = finding;
  return fields;
}

for (const [cause, lookUp] of [
  ['is unknown', () => Promise.reject(Object.assign(new Error(), { code: 'ENOTFOUND' }))],
  ['lookup times out', () => delay(2500, ['127.0.0.2'])],
  ['belongs to another machine', async () => ['127.0.0.2']],
] satisfies [string, NameResolver['lookUp']][]) {
  test(`check: the host name ${cause}`, async () => {
    const fields = await hostWarning(lookUp, false);
    const code = 'address-unavailable';
    const released = { severity: 'warning', key: 'server.1', code, host: 'board1' };
    assert.deepEqual(fields, { ...released, isRefusedIfNew: true });
  });
}

test('check: the host name resolves to loopback', async () => {
  const fields = await hostWarning(async () => ['127.0.1.1'], true);
  const code = 'name-is-loopback';
  assert.deepEqual(fields, { severity: 'warning', key: 'server.1', code, host: 'board1' });
});

test('the startup message, the port-in-use warning and the export report match the patterns', async (t) => {
  home.configure(port, ['picket.trial=true', 'admin.enableServer=false', 'snapCount=1']);
  const server = home.start();
  t.after(() => server.stop());
  await server.waitFor(/picket is up/);
  assert.equal((await runPicket(['cli', '-server', `127.0.0.1:${port}`, 'create', '/a'])).code, 0);

  const other = path.join(home.dir, 'other.cfg');
  fs.writeFileSync(other, `${fs.readFileSync(home.configFile)}dataDir=${home.dir}/other\n`);
  const { valid, findings } = JSON.parse((await runPicket(['check', '--json', other])).stdout);
  const inUse = findings.find(({ code }: { code?: string }) => code === 'port-in-use');
  assert.deepEqual([valid, inUse.key, inUse.port], [true, 'clientPort', port]);

  await server.stop('SIGTERM');
  const report = (await runPicket(['export', home.dataDir, '--to', path.join(home.dir, 'export')]))
    .stdout;
  for (const line of [/^tree/m, /^state .* zxid (0x[0-9a-f]+)/m, /^digest/m]) {
    assert.match(report, line);
  }
  const json = (
    await runPicket(['export', '--json', home.dataDir, '--to', path.join(home.dir, 'json')])
  ).stdout;
  const { znodes, ephemerals, sessions, epoch, zxid, digest } = JSON.parse(json);
  assert.deepEqual(report.split('\n', 3), [
    `tree      ${znodes} znodes, ${ephemerals} of them ephemeral, ${sessions} sessions`,
    `state     epoch ${epoch}, zxid ${zxid}`,
    `digest    ${digest}`,
  ]);
});
