/** Exit codes and messages of `picket server` for signals, configuration, ports and dataDir. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import {
  awaitExit,
  mountSkipReason,
  mountTmpfs,
  type ServerExit,
  ServerHome,
  unmount,
} from '../../helpers/servers/server-home.ts';
import { startServerAsUser } from '../../helpers/system/other-user.ts';
import { Program } from '../../helpers/system/processes.ts';

/** The conventional uid and gid of the user nobody. */
const NOBODY = 65_534;

let home: ServerHome;
let clientPort: number;

beforeEach(async () => {
  home = new ServerHome();
  [clientPort = 0] = await claimPorts(1);
});

afterEach(() => home.remove());

/** Configuration lines for an ensemble of three in which this is server 1. */
async function ensembleLines(own: { quorumPort?: number; electionPort?: number } = {}) {
  const ports = await claimPorts(6);
  const [quorumPort = 0, electionPort = 0, ...others] = ports;
  fs.mkdirSync(home.dataDir, { recursive: true });
  fs.writeFileSync(path.join(home.dataDir, 'myid'), '1\n');
  return [
    'initLimit=10',
    'syncLimit=5',
    `server.1=127.0.0.1:${own.quorumPort ?? quorumPort}:${own.electionPort ?? electionPort}`,
    `server.2=127.0.0.1:${others[0]}:${others[1]}`,
    `server.3=127.0.0.1:${others[2]}:${others[3]}`,
  ];
}

function assertExit(exit: ServerExit, code: ExitCode, ...expected: readonly RegExp[]): void {
  assert.equal(exit.code, code, exit.output);
  for (const pattern of expected) assert.match(exit.output, pattern);
  assert.doesNotMatch(exit.output, /\n +at |\\n +at /, 'an operator error has no stack trace');
}

async function withPortInUse(port: number, body: () => Promise<void>): Promise<void> {
  const server = net.createServer();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  try {
    await body();
  } finally {
    server.close();
  }
}

test('SIGTERM and SIGINT exit with code 0 in any state', async () => {
  home.configure(clientPort);
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const program = await home.serve();
    assert.deepEqual(await program.stop(signal), { code: 0, signal: null });
    assert.match(program.output, /"stopped"/);
  }
  assert.ok(!fs.existsSync(path.join(home.dataDir, 'picket.lock')));
  // The other two servers are offline, so it keeps looking for a leader.
  home.configure(clientPort, await ensembleLines());
  const isolated = home.start();
  // The AdminServer starts alongside the election, so either line may come first.
  await isolated.waitFor(/looking for a leader.*picket is up|picket is up.*looking for a leader/s);
  assert.deepEqual(await isolated.stop('SIGTERM'), { code: 0, signal: null });
});

test('a missing or invalid configuration is reported with file, line and remedy', async () => {
  const missing = path.join(home.dir, 'none.cfg');
  assertExit(
    await home.runToExit(missing),
    ExitCode.invalidInvocation,
    /none\.cfg.*cannot be read/,
  );
  home.configure('abc', ['tickTime=-1']);
  const exit = await home.runToExit();
  assertExit(
    exit,
    ExitCode.invalidInvocation,
    /zoo\.cfg:3: clientPort.*abc/,
    /zoo\.cfg:5: tickTime/,
  );
  home.configure(clientPort);
  const env = { PICKET_LOG_LEVEL: 'loud' };
  assertExit(
    await home.runToExit(home.configFile, env),
    ExitCode.invalidInvocation,
    /PICKET_LOG_LEVEL/,
  );
});

test('invalid arguments exit with code 2', async () => {
  for (const args of [
    ['server', '--config'],
    ['server', 'a', 'b'],
    ['serve'],
    ['server', '--port', '1', 'a'],
  ]) {
    const exit = await runPicket(args);
    assertExit(exit, ExitCode.invalidInvocation, /error: /);
  }
});

test('picket check and the server report an unknown four-letter word in the whitelist', async () => {
  home.configure(clientPort, ['4lw.commands.whitelist=mntr,rouk']);
  const expected = /4lw\.commands\.whitelist: unknown command: rouk/;
  const check = await runPicket(['check', home.configFile]);
  assertExit(check, ExitCode.ok, expected);
  const program = await home.serve();
  assert.match(program.output, expected);
  await program.stop();
});

test('a crash marker that is not a file is reported', async () => {
  home.configure(clientPort);
  fs.mkdirSync(path.join(home.dataDir, 'picket.lock'), { recursive: true });
  assertExit(await home.runToExit(), ExitCode.dataDir, /picket\.lock/);
});

test('a busy wildcard client port is reported as in use "on all addresses"', async () => {
  await withPortInUse(clientPort, async () => {
    home.configure(clientPort);
    const text = fs.readFileSync(home.configFile, 'utf8');
    fs.writeFileSync(home.configFile, text.replace(/^clientPortAddress=.*$/m, ''));
    const expected = new RegExp(`the client port ${clientPort} on all addresses is in use`);
    assertExit(await home.runToExit(), ExitCode.clientPort, expected);
  });
});

test('a client port that is in use is reported, standalone and in an ensemble', async () => {
  await withPortInUse(clientPort, async () => {
    const expected = new RegExp(`the client port ${clientPort} on 127\\.0\\.0\\.1 is in use`);
    home.configure(clientPort);
    assertExit(await home.runToExit(), ExitCode.clientPort, expected, /clientPort/);
    home.configure(clientPort, await ensembleLines());
    assertExit(await home.runToExit(), ExitCode.clientPort, expected);
  });
  assert.ok(!fs.existsSync(path.join(home.dataDir, 'picket.lock')), 'the lock is released');
});

test('a start that fails for a port creates no journal segment', async () => {
  const [busyPort = 0] = await claimPorts(1);
  const dataDir = path.join(home.dir, 'unwritten');
  const cases = [
    [busyPort, [], ExitCode.clientPort],
    [clientPort, await ensembleLines({ quorumPort: busyPort }), ExitCode.quorumPort],
    [clientPort, await ensembleLines({ electionPort: busyPort }), ExitCode.electionPort],
  ] as const;
  await withPortInUse(busyPort, async () => {
    for (const [port, lines, exitCode] of cases) {
      home.configure(port, lines, dataDir);
      fs.mkdirSync(dataDir, { recursive: true });
      fs.writeFileSync(path.join(dataDir, 'myid'), '1');
      assertExit(await home.runToExit(), exitCode, /is in use/);
      assert.doesNotMatch(fs.readdirSync(dataDir, { recursive: true }).join(), /\.seg/);
    }
  });
});

test('a quorum port or an election port that is in use is reported', async () => {
  const [busyPort = 0] = await claimPorts(1);
  await withPortInUse(busyPort, async () => {
    home.configure(clientPort, await ensembleLines({ quorumPort: busyPort }));
    const quorum = new RegExp(`the quorum port ${busyPort} .* is in use.*server\\.1`);
    assertExit(await home.runToExit(), ExitCode.quorumPort, quorum);
    home.configure(clientPort, await ensembleLines({ electionPort: busyPort }));
    const election = new RegExp(`the election port ${busyPort} .* is in use.*server\\.1`);
    assertExit(await home.runToExit(), ExitCode.electionPort, election);
  });
});

test('a non-local address is an error if electionPortBindRetry sets a limit', async () => {
  // 192.0.2.0/24 is reserved for documentation, so no machine has it.
  const [, , , ...others] = await ensembleLines();
  const own = 'server.1=192.0.2.1:2888:3888';
  home.configure(clientPort, [
    'initLimit=10',
    'syncLimit=5',
    'electionPortBindRetry=1',
    own,
    ...others,
  ]);
  assertExit(await home.runToExit(), ExitCode.electionPort, /not an address of this machine/);
});

test('an unreachable broker does not block the exit', async () => {
  const [broker = 0] = await claimPorts(1);
  home.configure(clientPort, [`picket.mqtt.url=mqtt://127.0.0.1:${broker}`]);
  await withPortInUse(clientPort, async () => {
    assertExit(await home.runToExit(), ExitCode.clientPort, /is in use/);
  });
});

test('a dataDir is refused if it, its parent or one of its subdirectories is a file', async () => {
  const file = path.join(home.dir, 'file');
  fs.writeFileSync(file, '');
  for (const dataDir of [path.join(file, 'below'), file]) {
    home.configure(clientPort, [], dataDir);
    assertExit(await home.runToExit(), ExitCode.dataDir, /cannot use .*file/, /not a directory/);
  }
  for (const name of ['journal', 'snapshots']) {
    const dataDir = path.join(home.dir, name);
    fs.mkdirSync(dataDir);
    fs.writeFileSync(path.join(dataDir, name), '');
    home.configure(clientPort, [], dataDir);
    assertExit(await home.runToExit(), ExitCode.dataDir, new RegExp(`cannot use .*${name}`));
  }
});

/** Root bypasses permissions, so the server switches to nobody after loading its modules. */
function runAsNobody(): Promise<ServerExit> {
  return awaitExit(startServerAsUser(NOBODY, home.configFile));
}

test('a permission error names the inaccessible path, at any level', async () => {
  const top = path.join(home.dir, 'top');
  const dataDir = path.join(top, 'data');
  const journal = path.join(dataDir, 'journal');
  const lock = path.join(dataDir, 'picket.flock');
  home.configure(clientPort, [], dataDir);
  fs.mkdirSync(journal, { recursive: true });
  fs.writeFileSync(lock, '');
  if (process.getuid?.() === 0) {
    for (const file of [home.dir, top, dataDir, journal, lock]) fs.chownSync(file, NOBODY, NOBODY);
  }
  const assertDenied = async (file: string, mode: number, remedy: string): Promise<void> => {
    const { mode: before } = fs.statSync(file);
    fs.chmodSync(file, mode);
    try {
      assertExit(await runAsNobody(), ExitCode.dataDir, new RegExp(`\\) ${remedy} ${file}"`));
    } finally {
      fs.chmodSync(file, before);
    }
  };
  await assertDenied(top, 0, 'enter');
  await assertDenied(dataDir, 0o500, 'full access to');
  await assertDenied(lock, 0, 'full access to');
  await assertDenied(journal, 0o500, 'full access to');
  home.configure(clientPort, [], path.join(top, 'not/there/yet'));
  fs.chmodSync(top, 0o500);
  const exit = await runAsNobody();
  fs.chmodSync(top, 0o700);
  assertExit(exit, ExitCode.dataDir, new RegExp(`sudo install -d -o \\d+ ${top}/not/there/yet"`));
});

test('read-only journal files are reported before the server starts serving', async () => {
  home.configure(clientPort);
  await (await home.serve()).stop('SIGTERM');
  // Preallocated (`.spare`) segments are not read at startup, but the journal needs them later.
  const journal = path.join(home.dataDir, 'journal');
  const spares = ['00000000000000aa.spare', '00000000000000ab.spare'];
  for (const name of spares) fs.writeFileSync(path.join(journal, name), '');
  if (process.getuid?.() === 0) {
    const others = fs.readdirSync(home.dir, { recursive: true, encoding: 'utf8' });
    for (const name of ['', ...others]) fs.chownSync(path.join(home.dir, name), NOBODY, NOBODY);
  }
  for (const name of spares) fs.chmodSync(path.join(journal, name), 0o400);
  const expected = new RegExp(
    `2 of the files in ${journal}, .*${spares[0]}.* chmod -R u\\+rwX ${journal}"`,
  );
  assertExit(await runAsNobody(), ExitCode.dataDir, expected);
});

test('an unreadable myid is not reported as missing', async () => {
  home.configure(clientPort, await ensembleLines());
  const file = path.join(home.dataDir, 'myid');
  fs.chmodSync(home.dir, 0o755);
  fs.chmodSync(file, 0);
  assertExit(
    await runAsNobody(),
    ExitCode.invalidInvocation,
    new RegExp(`${file}: cannot be read .* a user with access`),
  );
});

test('a dataDir on a read-only file system is refused', { skip: mountSkipReason() }, async () => {
  mountTmpfs(home.dataDir, 'size=1m,ro');
  try {
    home.configure(clientPort);
    assertExit(await home.runToExit(), ExitCode.dataDir, /cannot use/, /EROFS.*read-only/);
  } finally {
    unmount(home.dataDir);
  }
});

test('a dataDir in use by another process is refused, and that process keeps running', async () => {
  home.configure(clientPort);
  const first = await home.serve();
  assertExit(
    await home.runToExit(),
    ExitCode.dataDirInUse,
    new RegExp(`process ${first.pid} is using`),
  );
  assert.deepEqual(await first.stop('SIGTERM'), { code: 0, signal: null });
  // A killed server leaves a stale lock, which needs no manual removal.
  const killed = await home.serve();
  await killed.stop('SIGKILL');
  const restarted = await home.serve();
  assert.deepEqual(await restarted.stop('SIGTERM'), { code: 0, signal: null });
});

test('a dataDir in use by another container is refused until that container is killed', async (t) => {
  const namespace = ['-pf', '--mount-proc', '--kill-child'];
  if (spawnSync('unshare', [...namespace, 'true']).status !== 0) {
    return t.skip('this user may not make a pid namespace');
  }
  home.configure(clientPort);
  const server = [process.execPath, MAIN, 'server', home.configFile];
  const first = new Program('unshare', [...namespace, ...server]);
  await first.waitFor(/picket is up/);
  assertExit(await home.runToExit(), ExitCode.dataDirInUse, /is using this directory/);
  const third = new Program('unshare', [...namespace, ...server]);
  assertExit(
    await awaitExit(third),
    ExitCode.dataDirInUse,
    /in another container or on another board is using/,
  );
  await first.stop('SIGKILL');
  await (await home.serve()).stop('SIGTERM');
});

test("another server's dataDir is refused", async () => {
  home.configure(clientPort, await ensembleLines());
  const program = home.start();
  await program.waitFor(/picket is up/);
  await program.stop('SIGTERM');
  fs.writeFileSync(path.join(home.dataDir, 'myid'), '2\n');
  assertExit(
    await home.runToExit(),
    ExitCode.dataDir,
    /belongs to server 1, but this is server 2/,
    /myid/,
  );
});

test('an Apache ZooKeeper dataDir is refused', async () => {
  home.configure(clientPort);
  const version2 = path.join(home.dataDir, 'version-2');
  fs.mkdirSync(version2, { recursive: true });
  fs.writeFileSync(path.join(version2, 'log.100000001'), 'ZKLG');
  assertExit(
    await home.runToExit(),
    ExitCode.dataDir,
    /Apache ZooKeeper/,
    /contains only this myid/,
  );
  assert.deepEqual(
    fs.readdirSync(home.dataDir),
    ['version-2'],
    'nothing is added to the directory',
  );
});
