/**
 * Servers whose zoo.cfg or cluster key differs from the others', and standalone server warnings.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { picketStatus } from '../../helpers/commands/status-command.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { type ServerLine, serverLines } from '../../helpers/servers/ensemble.ts';
import { LocalServer } from '../../helpers/servers/local-ensemble.ts';
import { claimMembers } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { eventually } from '../../helpers/system/processes.ts';

async function start(
  t: TestContext,
  sid: number,
  lines: readonly string[],
  key?: string,
  port?: number,
): Promise<LocalServer> {
  const home = new ServerHome();
  home.configure(port ?? String(await claimPorts(1)), ['initLimit=20', 'syncLimit=10', ...lines]);
  fs.mkdirSync(home.dataDir);
  fs.writeFileSync(path.join(home.dataDir, 'myid'), String(sid));
  const text = fs.readFileSync(home.configFile, 'utf8');
  const server = new LocalServer(
    sid,
    text,
    key === undefined ? {} : { clusterKey: { first: Buffer.from(key) } },
  );
  t.after(() => server.stop().then(() => home.remove()));
  await server.start();
  return server;
}

function serving(...peers: readonly LocalServer[]): Promise<void> {
  return eventually('the servers to serve', () =>
    peers.every(({ runtime }) => runtime.waitReason === null),
  );
}

async function cli({ clientPort }: LocalServer, ...commands: readonly string[]): Promise<void> {
  const input = `${commands.join('\n')}\n`;
  await runPicket(['cli', '-server', `127.0.0.1:${clientPort}`], { input });
}

async function queryStatus({ clientPort }: LocalServer): Promise<string> {
  const { code, output } = await picketStatus(clientPort);
  return `${output.replace(/\s+/g, ' ')}exit ${code}`;
}

test('observers listed only in their own zoo.cfg join, and do not count toward a quorum', async (t) => {
  const members = await claimMembers(4);
  const voters = serverLines(members.slice(1, 3));
  const [two, three] = [await start(t, 2, voters), await start(t, 3, voters)];
  const startGuest = (sid: number): Promise<LocalServer> => {
    const own = members.filter((it) => it.sid === sid).map((it) => ({ ...it, observer: true }));
    return start(t, sid, [...voters, ...serverLines(own)]);
  };
  // Observer 1 has a smaller sid than the voters, so they have to dial it back.
  const [low, high] = [await startGuest(1), await startGuest(4)];
  await serving(two, three, low, high);
  await cli(low, 'create /guest');
  await eventually('the write', () => high.runtime.replica.tree.get('/guest') !== undefined);
  await two.stop();
  await eventually('the quorum to be lost', () => /^1 of 2/.test(three.runtime.waitReason ?? ''));
  assert.equal(
    await fourLetter(three.clientPort, 'srvr'),
    'This ZooKeeper instance is not currently serving requests\n' +
      'Reason: 1 of 2 servers reachable; not enough for a quorum; missing: server 2 (127.0.0.1)\n',
  );
});

for (const hasClientPorts of [true, false]) {
  test(`a voter that the others do not list says so; client ports known: ${hasClientPorts}`, async (t) => {
    const ports = await claimPorts(3);
    const members = (await claimMembers(3)).map(
      (it, i): ServerLine => ({ ...it, clientPort: ports[i] ?? 0 }),
    );
    const lines = serverLines(members, hasClientPorts);
    const startOutdated = (sid: number) =>
      start(t, sid, lines.slice(0, 2), undefined, ports[sid - 1]);
    const one = await startOutdated(1);
    await serving(one, await startOutdated(2));
    const newServer = await start(t, 3, lines, undefined, ports[2]);
    await eventually(
      'both servers to respond',
      () => newServer.runtime.peer.members.differingLists.size === 2,
    );
    const status = await queryStatus(newServer);
    assert.match(status, /server 3 is not serving: .* lists the voters 1, 2, without server 3/);
    assert.match(status, /the voters are 1, 2, 3 on server 3, but 1, 2 on servers 1 and 2/);
    assert.doesNotMatch(status, /Healthy\.|writes are unavailable/);
    assert.ok(
      status.endsWith(`exit ${hasClientPorts ? ExitCode.impaired : ExitCode.noQuorum}`),
      status,
    );
    assert.equal(one.log.count(/warn: server 3 is trying to vote, .* has no server\.3;/), 1);
  });
}

test('a different or missing cluster key is reported on both sides', async (t) => {
  const lines = serverLines(await claimMembers(4, 1, 2));
  const [matching, leader] = [await start(t, 1, lines, 'key'), await start(t, 2, lines, 'key')];
  const [other, keyless] = [await start(t, 3, lines, 'other'), await start(t, 4, lines)];
  await serving(matching, leader, other, keyless);
  assert.equal(matching.log.count(/key differs/), 0);
  assert.equal(other.log.count(/warn: the cluster key differs .* and server 2, so/), 1);
  assert.equal(keyless.log.count(/server 2 \(this server has none\)/), 1);
  assert.equal(leader.log.count(/key differs .* server (3,|4 \(server 4 has none\))/), 2);
  assert.match(await queryStatus(leader), /cluster key of servers 3 and 4 differs/);
  await other.stop();
  await eventually(
    'server 3 to be forgotten',
    () => String(leader.runtime.keyMismatchSids) === '4',
  );
});

test('exceeded quotas and slow flushes are logged', async (t) => {
  const server = await start(t, 1, ['fsync.warningthresholdms=0', 'enforceQuota=false']);
  const soft = ['create /a', 'setquota -n 1 /a', 'create /a/x', 'create /a/y'];
  await cli(server, ...soft, 'create /b', 'setquota -B 2 /b', 'set /b 12345');
  assert.deepEqual(
    server.log.lines.filter((line) => line.includes('Quota')),
    [
      'warn: Quota exceeded: /a [current count=2, softCountLimit=1]',
      'warn: Quota exceeded: /b [current bytes=5, hardByteLimit=2]',
    ],
  );
  assert.notEqual(server.log.count(/warn: a journal flush took \d+ ms/), 0);
});
