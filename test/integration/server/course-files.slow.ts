/**
 * The two ZooKeeper configurations from the course: three lines for a standalone server, and the
 * same with three server lines. They start unchanged, except for the ports, hosts and directories
 * that must differ on one machine.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 30_000;

let root: string;
const running: Program[] = [];

beforeEach(() => {
  root = tempDir();
});

afterEach(async () => {
  await Promise.all(running.splice(0).map((program) => program.stop()));
});

function start(name: string, text: string): Program {
  const file = path.join(root, name);
  fs.writeFileSync(file, text);
  const program = startPicket(['server', file]);
  running.push(program);
  return program;
}

async function connectClient(connectString: string): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: 1000 });
  await client.connect();
  // The session timeout is bounded by 2 and 20 ticks of 2000 ms.
  assert.equal(client.sessionTimeoutMs, 4000);
  return client;
}

test('the standalone configuration starts', async () => {
  const [clientPort = 0] = await claimPorts(1);
  const dataDir = path.join(root, 'zookeeper');
  const program = start('zoo.cfg', `tickTime=2000\ndataDir=${dataDir}\nclientPort=${clientPort}\n`);
  await program.waitFor(/picket is up/);
  const client = await connectClient(`127.0.0.1:${clientPort}`);
  await client.create('/zk_test', 'my_data');
  assert.equal(String((await client.getData('/zk_test')).data), 'my_data');
  await client.close();
  assert.equal((await serverReport(clientPort))?.mode, 'standalone');
  assert.deepEqual(await program.stop('SIGTERM'), { code: 0, signal: null });
});

test('the three-server configuration starts without initLimit and syncLimit', async () => {
  const [quorumPort = 0, electionPort = 0, ...clientPorts] = await claimPorts(5);
  // Three loopback addresses allow identical ports in the server lines, as on three boards.
  const servers = [1, 2, 3]
    .map((sid) => `server.${sid}=127.0.0.${sid}:${quorumPort}:${electionPort}\n`)
    .join('');
  const programs = [1, 2, 3].map((sid) => {
    const dataDir = path.join(root, String(sid));
    fs.mkdirSync(dataDir);
    // Server 1 has no myid, so it finds its line by this machine's address.
    if (sid !== 1) fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
    const lines = `tickTime=2000\ndataDir=${dataDir}\nclientPort=${clientPorts[sid - 1]}\n`;
    return start(`zoo${sid}.cfg`, lines + servers);
  });
  for (const program of programs) await program.waitFor(/picket is up/);
  assert.match(
    programs[0]?.output ?? '',
    /myid is missing; server\.1 \(127\.0\.0\.1\) is this board/,
  );
  assert.match(programs[1]?.output ?? '', /initLimit: is not set; 10 ticks are assumed/);
  assert.match(programs[2]?.output ?? '', /syncLimit: is not set; 5 ticks are assumed/);
  const modes = await until('all servers to serve', WAIT_MS, async () => {
    const reports = await Promise.all(clientPorts.map(serverReport));
    const reportedModes = reports.map((report) => report?.mode);
    return reportedModes.includes(undefined) ? undefined : reportedModes;
  });
  assert.deepEqual(modes.toSorted(), ['follower', 'follower', 'leader']);

  const list = clientPorts.map((port) => `127.0.0.1:${port}`);
  const writer = await connectClient(list.join(','));
  await writer.create('/zk_test', 'my_data');
  await writer.close();
  for (const server of list) {
    const reader = await connectClient(server);
    await reader.sync('/');
    assert.equal(String((await reader.getData('/zk_test')).data), 'my_data');
    await reader.close();
  }
  for (const program of programs) {
    assert.deepEqual(await program.stop('SIGTERM'), { code: 0, signal: null });
  }
});
