/**
 * Uses a released build to write the data fixtures that later versions must read:
 *
 *   node dist/test/integration/packaging/versions/write-data.js RELEASED_CLONE TARGET
 *
 * RELEASED_CLONE is a built checkout of the release. TARGET gets two copies of one server's data
 * directory, `after-stop` and `after-kill`, each with that server's last state in `expected.json`.
 * The data has every kind of record: a snapshot from a leader, ACLs, containers, TTL znodes, a
 * quota, an ephemeral, a successful and a failed multi, a truncation and several epochs.
 * `standalone` has the same znodes, from a standalone server stopped with SIGTERM. Each folder
 * also gets `tree.backup`, with the same state.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import type { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { Perms } from '../../../../node/core/tree/acl/acl.ts';
import { formatZxid } from '../../../../node/core/zxid.ts';
import { fourLetter, serverReport } from '../../../helpers/admin/four-letter.ts';
import { connectClient } from '../../../helpers/clients/client-tree.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../../helpers/servers/picket.ts';
import {
  asSeenByClients,
  extractContent,
  readZnodes,
  sessionText,
} from '../../../helpers/servers/server-content.ts';
import { run, until } from '../../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const DAY_MS = 24 * 60 * 60 * 1000;
const YEAR_MS = 365 * DAY_MS;
/** The server whose data is saved. With equal histories, the highest sid is elected. */
const SID = 3;
const OTHERS = [1, 2];
const LOST = 'written by a leader without a quorum';

const [clone = '', target = ''] = process.argv.slice(2);
const main = path.join(clone, 'dist/node/cli/main.js');
assert.ok(fs.existsSync(main) && target !== '', 'usage: write-data.js RELEASED_CLONE TARGET');

const config = [
  'picket.journal.segmentBytes=65536',
  `maxSessionTimeout=${DAY_MS}`,
  ...STABLE_LEADER,
];
const ensemble = await PicketEnsemble.start(3, { main, config });
const standalone = await PicketEnsemble.start(1, { main, config, firstSid: SID });
const dataDir = path.join(ensemble.server(SID).dir, 'data');

/** Forces a SNAP: wipes the server once the leader has dropped the start of its history. */
async function sendSnapshot(): Promise<void> {
  const client = await connectClient(ensemble, OTHERS);
  await client.create('/long', null);
  for (let i = 0; i < 6; i += 1) await client.setData('/long', Buffer.alloc(900_000, i));
  await client.setData('/long', 'short');
  await client.close();
  await ensemble.kill(SID);
  for (const folder of ['journal', 'snapshots'])
    fs.rmSync(path.join(dataDir, folder), { recursive: true });
  await ensemble.restart(SID);
}

async function makeLeader(): Promise<void> {
  await until(`server ${SID} to lead`, WAIT_MS, async () => {
    const leader = await ensemble.leader();
    if (leader === undefined || leader === SID) return leader === SID;
    await ensemble.kill(leader);
    await ensemble.restart(leader);
    return false;
  });
}

async function writeAllKinds(servers: PicketEnsemble, client: ZooKeeperClient): Promise<void> {
  const { persistentWithTtl, container, ephemeral, persistentSequential } = CreateMode;
  await client.addAuth('digest', 'pi:secret');
  const owner = { perms: Perms.all, id: { scheme: 'auth', id: '' } };
  const reader = { perms: Perms.read, id: { scheme: 'world', id: 'anyone' } };
  const host = { perms: Perms.write, id: { scheme: 'ip', id: '192.168.1.0/24' } };
  await client.create('/acl', 'closed', { acl: [owner] });
  await client.create('/acl/later', 'open, then not');
  await client.setAcl('/acl/later', [owner, reader, host]);
  await client.create('/ttl', 'a year', { flags: persistentWithTtl, ttlMs: YEAR_MS });
  await client.create('/container', null, { flags: container });
  await client.create('/container/child', 'keeps it');
  await client.create('/ephemeral', 'as long as its session', { flags: ephemeral });
  await client.create('/app', '');
  await cli(servers, 'setquota', '-n', '10', '/app');
  await cli(servers, 'setquota', '-B', '1000', '/app');
  for (let i = 0; i < 3; i += 1) {
    await client.create('/app/step-', `${i}`, { flags: persistentSequential });
  }
  await client.delete('/app/step-0000000001');
  const check = { type: OpCode.check, path: '/app', version: 0 } as const;
  const set = {
    type: OpCode.setData,
    path: '/app',
    data: Buffer.from('multi'),
    version: 0,
  } as const;
  await client.multi([
    check,
    set,
    { type: OpCode.delete, path: '/app/step-0000000000', version: 0 },
  ]);
  await assert.rejects(client.multi([set]));
  await assert.rejects(client.create('/nobody/here', null));
}

async function cli(servers: PicketEnsemble, ...words: string[]): Promise<void> {
  const { clientPort } = servers.server(SID);
  await run(process.execPath, [main, 'cli', '-server', `127.0.0.1:${clientPort}`, ...words]);
}

/** The leader logs a write that no other server receives; the others continue without it. */
async function loseWrite(client: ZooKeeperClient): Promise<void> {
  for (const sid of OTHERS) await ensemble.kill(sid, 'SIGSTOP');
  client.create('/lost', LOST).catch(() => undefined);
  await until('the write to be logged', WAIT_MS, () => isLogged(LOST));
  for (const sid of [...OTHERS, SID]) await ensemble.kill(sid);
  for (const sid of OTHERS) await ensemble.restart(sid, false);
  await ensemble.awaitServing(OTHERS);
  const after = await connectClient(ensemble, OTHERS);
  await after.create('/after-the-loss', 'in its place');
  await after.close();
  await ensemble.restart(SID);
  const dump = await run(process.execPath, [main, 'log', 'dump', dataDir]);
  assert.match(dump, /truncat/i);
}

function isLogged(text: string): boolean {
  const journal = path.join(dataDir, 'journal');
  return fs.readdirSync(journal).some((name) => {
    return fs.readFileSync(path.join(journal, name)).includes(text);
  });
}

/** Stops the server with `signal`, and saves its data directory and last state. */
async function saveFixture(
  servers: PicketEnsemble,
  name: string,
  signal: NodeJS.Signals,
  owner: ZooKeeperClient,
): Promise<void> {
  const { clientPort, dir } = servers.server(SID);
  const dataDir = path.join(dir, 'data');
  const reader = await connectClient(servers, [SID]);
  await reader.addAuth('digest', 'pi:secret');
  const znodes = await readZnodes(reader);
  await reader.close();
  const sessions = { [sessionText(owner.sessionId)]: owner.sessionTimeoutMs };
  const dump = await fourLetter(servers.server((await servers.leader()) ?? SID).clientPort, 'dump');
  assert.deepEqual(new Set(dump.match(/0x[0-9a-f]{8,}/g)), new Set(Object.keys(sessions)));
  const lastZxid = formatZxid((await until('srvr', WAIT_MS, () => serverReport(clientPort))).zxid);
  const folder = path.join(target, name);
  fs.rmSync(folder, { recursive: true, force: true });
  fs.mkdirSync(folder, { recursive: true });
  const flags = ['--config', path.join(dir, 'zoo.cfg'), '--allow-same-disk'];
  await run(process.execPath, [main, 'backup', path.join(folder, 'tree.backup'), ...flags]);
  await servers.kill(SID, signal);
  // Clients cannot see container and TTL markers, so read them with the release's tools.
  const tools = pathToFileURL(path.join(clone, 'dist/node/storage/offline/picket-data.js'));
  const { readPicketData }: typeof import('../../../../node/storage/offline/picket-data.ts') =
    await import(tools.href);
  const content = extractContent(readPicketData({ dataDir, dataLogDir: dataDir }).tree);
  assert.deepEqual(
    { ...content, znodes: asSeenByClients(content.znodes) },
    { lastZxid, sessions, znodes },
  );
  // Git cannot store the socket that a killed server leaves.
  const filter = (file: string): boolean => !fs.lstatSync(file).isSocket();
  fs.cpSync(dataDir, path.join(folder, 'data'), { recursive: true, filter });
  fs.writeFileSync(path.join(folder, 'expected.json'), `${JSON.stringify(content, null, 1)}\n`);
}

try {
  await sendSnapshot();
  await makeLeader();
  // This session must stay open in the saved data.
  const owner = await connectClient(ensemble, [SID, ...OTHERS], DAY_MS);
  await writeAllKinds(ensemble, owner);
  await loseWrite(owner);
  await until('the session to resume', WAIT_MS, () =>
    owner.exists('/ephemeral').catch(() => false),
  );
  await saveFixture(ensemble, 'after-stop', 'SIGTERM', owner);
  await ensemble.restart(SID);
  await owner.setData('/long', 'written after the stop');
  await owner.delete('/acl/later');
  await saveFixture(ensemble, 'after-kill', 'SIGKILL', owner);

  const standaloneClient = await connectClient(standalone, [SID], DAY_MS);
  await standaloneClient.create('/long', 'short');
  await writeAllKinds(standalone, standaloneClient);
  await saveFixture(standalone, 'standalone', 'SIGTERM', standaloneClient);
} finally {
  await standalone.stop();
  await ensemble.stop();
}
process.exit(0);
