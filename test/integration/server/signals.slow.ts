/**
 * Signal handling in the server and the host agent: some signals must be ignored, and pending name
 * lookups must not delay an exit.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { MAIN, startPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { awaitExit, ServerHome } from '../../helpers/servers/server-home.ts';
import { killAll, Program, until } from '../../helpers/system/processes.ts';

const skip = process.platform !== 'linux' && 'needs Linux';
const DISABLE_ADMIN = 'admin.enableServer=false';
let home: ServerHome;
let port: number;

beforeEach(async () => {
  home = new ServerHome();
  [port = 0] = await claimPorts(1);
  home.configure(port, [DISABLE_ADMIN]);
});

afterEach(() => {
  killAll();
  home.killServer();
  home.remove();
});

function commandSucceeds(command: string, ...args: string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

for (const command of ['server', 'host']) {
  test(`picket ${command} survives SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2`, { skip }, async () => {
    const program = startPicket([command, home.configFile]);
    await program.waitFor(/picket is up/);
    process.kill(program.pid, 'SIGUSR2');
    for (const signal of ['SIGHUP', 'SIGQUIT', 'SIGUSR1']) {
      process.kill(program.pid, signal);
      await program.waitFor(new RegExp(signal), 20_000);
    }
    await until('the server to serve', 20_000, () => serverReport(port));
    assert.doesNotMatch(program.output, /Debugger/);
    assert.deepEqual(await program.stop('SIGTERM'), { code: 0, signal: null });
  });
}

test('a server from zkServer.sh survives Ctrl-C in the calling script', { skip }, async () => {
  const args = [path.join(REPO_DIR, 'deploy/bin/zkServer.sh'), home.configFile];
  const script = new Program('bash', ['-c', '"$0" start "$1" && exec cat', ...args], {
    env: { ZOO_LOG_DIR: home.dir },
  });
  // bash discards a SIGINT that its child survives, so wait until cat has replaced it.
  script.write('echoed');
  await script.waitFor(/STARTED.*echoed/s);
  const pid = Number(fs.readFileSync(path.join(home.dataDir, 'zookeeper_server.pid'), 'utf8'));
  await script.stop('SIGINT');
  process.kill(pid, 'SIGHUP');
  const logFile = path.join(home.dir, fs.readdirSync(home.dir).find((it) => /out$/.test(it)) ?? '');
  await until('SIGHUP in the log', 20_000, () => /SIGHUP/.test(fs.readFileSync(logFile, 'utf8')));
  await until('the server to serve', 20_000, () => serverReport(port));
});

/** Runs a command on a terminal, closes the terminal after startup, and prints the exit code. */
const HANGUP_SCRIPT = `import os, pty, sys
pid, fd = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
seen = b''
while b'picket is up' not in seen: seen += os.read(fd, 4096)
os.close(fd)
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;

test('a server in the foreground exits with code 0 when its terminal closes', {
  skip: !commandSucceeds('python3', '-c', 'import pty') && 'needs python3',
}, async () => {
  const args = ['-c', HANGUP_SCRIPT, process.execPath, MAIN, 'server', home.configFile];
  assert.equal((await awaitExit(new Program('python3', args))).output, '0\n');
});

/** A name server on loopback that never responds, so that lookups take minutes to time out. */
const UNRESPONSIVE_NAME_SERVER = `require('node:dgram').createSocket('udp4')
  .on('message', () => console.log('query')).bind(53, '127.0.0.1').unref();`;
const NAMESPACE_SETUP = 'ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$@"';

const PENDING_LOOKUPS: ReadonlyArray<readonly [what: string, lines: string[], after: RegExp]> = [
  [
    'a peer',
    ['server.1=127.0.0.1:2888:3888', 'server.2=two.test:2888:3888', 'server.3=[::1]:2889:3889'],
    /picket is up/,
  ],
  ['the broker', ['picket.mqtt.url=mqtt://broker.test'], /picket is up/],
  ['its own address', ['clientPortAddress=own.test'], /query/],
];

for (const [target, lines, readyPattern] of PENDING_LOOKUPS) {
  test(`SIGTERM stops a server while the lookup of ${target} is pending`, {
    skip: !commandSucceeds('unshare', '-mn', 'ip', 'link') && 'needs root and iproute2',
  }, async () => {
    home.configure(port, [DISABLE_ADMIN, ...lines]);
    fs.mkdirSync(home.dataDir);
    fs.writeFileSync(path.join(home.dataDir, 'myid'), '1\n');
    const [resolvConf, preload] = [
      path.join(home.dir, 'resolv.conf'),
      path.join(home.dir, 'dns.cjs'),
    ];
    fs.writeFileSync(resolvConf, 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n');
    fs.writeFileSync(preload, UNRESPONSIVE_NAME_SERVER);
    const command = [process.execPath, '-r', preload, MAIN, 'server', home.configFile];
    const server = new Program('unshare', [
      '-mn',
      'sh',
      '-c',
      NAMESPACE_SETUP,
      resolvConf,
      ...command,
    ]);
    await server.waitFor(readyPattern);
    await until('a query', 20_000, () => /query/.test(server.output));
    assert.ok(!commandSucceeds('pgrep', '-P', String(server.pid), 'picket-resolver'));
    process.kill(server.pid, 'SIGTERM');
    assert.equal((await awaitExit(server)).code, 0, server.output);
    await until('the resolver to exit', 20_000, () => {
      return !commandSucceeds('pgrep', '-g', String(server.pid), '-r', 'R,S,D');
    });
  });
}
