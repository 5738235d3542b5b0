/** The documented Windows support: the client commands, the two scripts, a server and `up`. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { serverReport } from '../../../helpers/admin/four-letter.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { until } from '../../../helpers/system/processes.ts';

const BIN = path.join(REPO_DIR, 'deploy/bin');
const PICKET = [process.execPath, path.join(BIN, 'picket.js')];
const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket windows '));
const options = {
  cwd: dir,
  env: { ...process.env, PICKET_NODE: process.execPath, ZOOCFGDIR: dir },
};

function script(name: string): string[] {
  return ['cmd', '/c', path.join(BIN, name)];
}

function runCommand([program = '', ...args]: readonly string[], code = 0): string {
  const { status, stdout, stderr } = spawnSync(program, args, options);
  assert.equal(status, code, `${stdout}${stderr}`);
  return `${stdout}${stderr}`;
}

/** Starts a server; resolves to a function that kills it, given its data directory. */
async function startServer(
  t: TestContext,
  [program = '', ...args]: readonly string[],
  port: number,
) {
  const child = spawn(program, args, options);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (it) => (output += it));
  t.after(() => child.kill());
  await until(`a server on ${port}`, 60_000, async () => {
    assert.equal(child.exitCode, null, output);
    return (await serverReport(port))?.mode;
  });
  return async (dataDir: string) => {
    process.kill(Number.parseInt(fs.readFileSync(`${dataDir}/picket.flock`, 'utf8'), 10));
    await until('the server to exit', 20_000, () => child.exitCode !== null);
  };
}

test('zkServer.cmd persists writes from zkCli.cmd, and locks out a second server', async (t) => {
  const [port = 0] = await claimPorts(1);
  const dataDir = `${dir.replaceAll('\\', '/')}/data`;
  const lines = [`dataDir=${dataDir}`, `clientPort=${port}`, 'clientPortAddress=127.0.0.1'];
  fs.writeFileSync(path.join(dir, 'zoo.cfg'), lines.join('\r\n'));
  const zkCli = [...script('zkCli.cmd'), '–server', `127.0.0.1:${port}`];
  runCommand([...PICKET, 'check', 'zoo.cfg']);
  const kill = await startServer(t, [...script('zkServer.cmd'), 'start'], port);
  assert.match(runCommand([...zkCli, 'create', '/kept', 'two words']), /Created \/kept/);
  runCommand([...zkCli, 'get', '/none'], 1);
  runCommand([...PICKET, 'server', 'zoo.cfg'], 22);
  await kill(dataDir);
  await startServer(t, [...PICKET, 'server', 'zoo.cfg'], port);
  assert.match(runCommand([...zkCli, 'get', '/kept']), /^two words/m);
});

test('picket up serves status and bench', async (t) => {
  const [port = 0] = await claimPorts(1);
  await startServer(t, [...PICKET, 'up', '--base-port', String(port)], port);
  const server = ['--server', `127.0.0.1:${port}`];
  assert.match(
    runCommand([...PICKET, 'bench', 'write', '--duration', '3', '--connections', '1', ...server]),
    /write/,
  );
  assert.match(runCommand([...PICKET, 'status', ...server]), /Leader: server \d/);
});
