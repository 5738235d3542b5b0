/** Runs zkServer.sh and zkCli.sh against a real server, as scripts for ZooKeeper would. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { picketSkipReason, REPO_DIR } from '../../helpers/servers/picket.ts';
import { killAll, Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const BIN = path.join(REPO_DIR, 'deploy/bin');
const ZK_SERVER = path.join(BIN, 'zkServer.sh');
const skip = picketSkipReason() ?? (spawnSync('bash', ['-c', 'true']).status !== 0 && 'no bash');

interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

let dir: string;
let port: number;
let config: string;

// A test that times out leaves its program, which would keep this process alive.
after(killAll);

function runScript(
  script: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<Outcome> {
  return new Promise((resolve) => {
    const options = { env: { ...process.env, ...env }, timeout: 60_000 };
    execFile(script, args, options, (error, out, err) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : -1;
      resolve({ code, out, err });
    });
  });
}

function zkServer(...args: string[]): Promise<Outcome> {
  return runScript(ZK_SERVER, args);
}

function pidFile(): string {
  return path.join(dir, 'data', 'zookeeper_server.pid');
}

function recordedPid(): number {
  const pid = Number(fs.readFileSync(pidFile(), 'utf8'));
  // A signal to pid 0 would reach this test's whole process group.
  assert.ok(pid > 0, `${pidFile()} contains no pid`);
  return pid;
}

/** Counts zombies as dead: an exited process remains one until its new parent reaps it. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  const stat = `/proc/${pid}/stat`;
  return !fs.existsSync(stat) || !/\) Z /.test(fs.readFileSync(stat, 'utf8'));
}

function writeConfig(...more: string[]): void {
  const lines = [
    'tickTime=500',
    `dataDir=${path.join(dir, 'data')}`,
    `clientPort=${port}`,
    'clientPortAddress=127.0.0.1',
    '4lw.commands.whitelist=*',
    ...more,
  ];
  fs.writeFileSync(config, `${lines.join('\n')}\n`);
}

describe('zkServer.sh', { skip, timeout: 240_000 }, () => {
  before(async () => {
    [port = 0] = await claimPorts(1);
    dir = tempDir();
    config = path.join(dir, 'zoo.cfg');
    writeConfig();
  });
  afterEach(async () => {
    await zkServer('stop', config);
    writeConfig();
  });
  after(() => {
    if (fs.existsSync(pidFile()) && recordedPid() !== process.pid && isAlive(recordedPid())) {
      process.kill(recordedPid(), 'SIGKILL');
    }
  });

  it('names the Java properties that do not reach the server', async (t) => {
    const javaEnv = path.join(dir, 'java.env');
    fs.writeFileSync(
      javaEnv,
      '# -Dzookeeper.old=1\nJVMFLAGS="-Djava.security.auth.login.config=/x"',
    );
    t.after(() => fs.rmSync(javaEnv));
    const SERVER_JVMFLAGS = '-Xmx1g -Dzookeeper.superUser=hunter2 -Dzookeeper.tickTime=500';
    const { code, err } = await runScript(ZK_SERVER, ['start', config], { SERVER_JVMFLAGS });
    assert.equal(code, 0);
    assert.deepEqual(err.match(/(?<=has no effect; set )\S+/g), [
      'picket.sasl.jaasFile',
      'superUser',
    ]);
    assert.doesNotMatch(err, /hunter2/);
  });

  it('finds ../conf/zoo.cfg next to bin, even if Notepad saved it', async (t) => {
    if (fs.existsSync('/etc/picket/zoo.cfg')) return t.skip('/etc/picket/zoo.cfg comes first');
    const script = path.join(dir, 'bin/zkServer.sh');
    for (const folder of ['bin', 'conf']) fs.mkdirSync(path.join(dir, folder));
    fs.symlinkSync(ZK_SERVER, script);
    const text = `\ufeff${fs.readFileSync(config, 'utf8').replaceAll('\n', '\r\n')}`;
    fs.writeFileSync(path.join(dir, 'conf/zoo.cfg'), text, 'utf16le');
    assert.deepEqual(await runScript(script, ['start']), {
      code: 0,
      out: 'Starting zookeeper ... STARTED\n',
      err: `Using config: ${dir}/bin/../conf/zoo.cfg\n`,
    });
    await until(
      'the server to serve',
      10_000,
      async () => (await fourLetter(port, 'isro')) === 'rw',
    );
    for (const option of ['–config', '–-config']) {
      const status = await zkServer(option, path.join(dir, 'conf'), 'status');
      assert.match(status.out, /^Mode: standalone$/m);
    }
  });

  it('reports that the server waits for an unavailable address', async () => {
    // An address that is reserved for documentation. Nothing is sent to it.
    fs.appendFileSync(config, '\nclientPortAddress=192.0.2.101\n');
    const { code, err } = await zkServer('start', config);
    assert.equal(code, 0);
    assert.match(err, /192\.0\.2\.101 is not an address of this machine/);
  });

  it('prints the findings of picket check for a file without dataDir', async () => {
    fs.writeFileSync(config, `datadir=${dir}/data\nclientPort=${port}\n`);
    const { code, err } = await zkServer('start', config);
    assert.equal(code, 1);
    assert.match(err, /datadir/);
  });

  it('runs under sh', async () => {
    assert.match((await runScript('sh', [ZK_SERVER, 'version'])).out, /^Picket, version /);
  });

  it('reports a Node.js version that is too old', async () => {
    const old = path.join(dir, 'old.cjs');
    fs.writeFileSync(old, "Object.defineProperty(process.versions, 'node', { value: '18.20.4' });");
    const { code, err } = await runScript(ZK_SERVER, ['start', config], {
      NODE_OPTIONS: `--require ${old}`,
    });
    assert.equal(code, 1);
    assert.match(err, /^Picket needs Node.js 20.19 or newer; this is 18.20.4, .*\n$/m);
  });

  it("starts, queries, restarts and stops a server with ZooKeeper's output", async () => {
    const configLine = `Using config: ${config}\n`;
    const portLine = `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: false.\n`;
    const notRunning = 'Error contacting service. It is probably not running.\n';
    assert.deepEqual(await zkServer('status', config), {
      code: 1,
      out: portLine + notRunning,
      err: configLine,
    });
    const start = await zkServer('start', config);
    assert.deepEqual(start, { code: 0, out: 'Starting zookeeper ... STARTED\n', err: configLine });
    const first = recordedPid();
    await until(
      'the server to serve',
      10_000,
      async () => (await fourLetter(port, 'isro')) === 'rw',
    );
    assert.deepEqual(await zkServer('status', config), {
      code: 0,
      out: `${portLine}Mode: standalone\n`,
      err: configLine,
    });
    assert.deepEqual(await zkServer('start', config), {
      code: 1,
      out: `Starting zookeeper ... already running as process ${first}.\n`,
      err: configLine,
    });
    const restart = await zkServer('restart', config);
    const restartOutput = 'Stopping zookeeper ... STOPPED\nStarting zookeeper ... STARTED\n';
    assert.deepEqual(restart, { code: 0, out: restartOutput, err: configLine });
    const second = recordedPid();
    assert.ok(second !== first && isAlive(second) && !isAlive(first));
    assert.deepEqual(await zkServer('stop', config), {
      code: 0,
      out: 'Stopping zookeeper ... STOPPED\n',
      err: configLine,
    });
    assert.ok(!isAlive(second) && !fs.existsSync(pidFile()));
    assert.deepEqual(await zkServer('stop', config), {
      code: 0,
      out: `Stopping zookeeper ... no zookeeper to stop (could not find file ${pidFile()})\n`,
      err: configLine,
    });
  });

  it('tracks its server after two concurrent starts', async () => {
    const started = await Promise.all([zkServer('start', config), zkServer('start', config)]);
    assert.deepEqual(started.map(({ code }) => code).sort(), [0, 1]);
    const restarted = await Promise.all([zkServer('restart', config), zkServer('restart', config)]);
    assert.deepEqual(
      restarted.map(({ code }) => code),
      [0, 0],
    );
    assert.ok(isAlive(recordedPid()));
    assert.match((await zkServer('stop', config)).out, /STOPPED/);
    assert.equal((await zkServer('status', config)).code, 1);
  });

  it('reports configuration errors', async () => {
    writeConfig('tickTime=fast');
    const { code, out, err } = await zkServer('start', config);
    assert.deepEqual([code, out], [1, 'Starting zookeeper ... FAILED TO START\n']);
    assert.match(err, /zoo\.cfg:6: tickTime=fast: must be/);
    assert.ok(!fs.existsSync(pidFile()));
    const missing = await zkServer('start', path.join(dir, 'none.cfg'));
    assert.equal(missing.code, 1);
    assert.match(missing.err, /none\.cfg cannot be read/);
  });

  it('prints the log tail of a server that failed to start', async () => {
    const other = path.join(dir, 'other');
    const portOwner = new Program(ZK_SERVER, ['start-foreground', config]);
    await portOwner.waitFor(/picket is up/);
    fs.mkdirSync(other);
    const second = path.join(other, 'zoo.cfg');
    const text = fs.readFileSync(config, 'utf8').replace(/^dataDir=.*$/m, `dataDir=${other}`);
    fs.writeFileSync(second, text);
    const { code, out, err } = await zkServer('start', second);
    assert.deepEqual([code, out], [1, 'Starting zookeeper ... FAILED TO START\n']);
    assert.match(err, /the client port \d+ on 127\.0\.0\.1 is in use/);
    await portOwner.stop('SIGTERM');
  });

  it('execs the server in the foreground', async () => {
    const server = new Program(ZK_SERVER, ['start-foreground', config]);
    await server.waitFor(/picket is up/);
    process.kill(server.pid, 'SIGTERM');
    assert.deepEqual(await server.exited, { code: 0, signal: null });
  });

  it("does not kill a process that reuses the server's pid", async () => {
    fs.mkdirSync(path.dirname(pidFile()), { recursive: true });
    fs.writeFileSync(pidFile(), String(process.pid));
    const { code, out } = await zkServer('stop', config);
    const notRunning = `no zookeeper to stop (process ${process.pid} is not running)`;
    assert.deepEqual([code, out], [0, `Stopping zookeeper ... ${notRunning}\n`]);
    assert.ok(!fs.existsSync(pidFile()));
  });

  it('identifies its server by the lock, regardless of the pid file', async () => {
    const unrelated = new Program(process.execPath, [
      '-e',
      'setInterval(() => {}, 1000)',
      ' server ',
    ]);
    fs.mkdirSync(path.dirname(pidFile()), { recursive: true });
    fs.writeFileSync(pidFile(), String(unrelated.pid));
    assert.equal((await zkServer('start', config)).out, 'Starting zookeeper ... STARTED\n');
    const pid = recordedPid();
    assert.notEqual(pid, unrelated.pid);
    fs.writeFileSync(pidFile(), String(unrelated.pid));
    const stopResult = await zkServer('stop', config);
    assert.equal(stopResult.code, 1);
    assert.match(stopResult.out, new RegExp(`cannot stop it from here: process ${pid} uses`));
    fs.rmSync(pidFile());
    const secondStart = await zkServer('start', config);
    const running = `Starting zookeeper ... already running as process ${pid}.\n`;
    assert.deepEqual([secondStart.code, secondStart.out], [1, running]);
    fs.writeFileSync(pidFile(), String(pid));
    assert.equal((await zkServer('stop', config)).out, 'Stopping zookeeper ... STOPPED\n');
    assert.ok(!isAlive(pid) && isAlive(unrelated.pid));
    await unrelated.stop();
  });

  it("finds the client port in the server's own line", async () => {
    fs.mkdirSync(path.join(dir, 'data'), { recursive: true });
    fs.writeFileSync(path.join(dir, 'data', 'myid'), '7\n');
    const own = 'server.7=127.0.0.1:1:2:participant;[::1]:2999';
    fs.writeFileSync(config, `dataDir=${path.join(dir, 'data')}\n${own}\n`);
    const { out } = await zkServer('status', config);
    assert.match(out, /^Client port found: 2999\. Client address: ::1\. Client SSL: false\.$/m);
    fs.writeFileSync(config, `dataDir=${path.join(dir, 'data')}\nserver.7=127.0.0.1:1:2\n`);
    const none = await zkServer('status', config);
    assert.equal(none.code, 1);
    assert.match(none.out, /Unable to find either secure or unsecure client port/);
    fs.rmSync(path.join(dir, 'data', 'myid'));
  });

  it('resolves a file name in the configuration folder', async () => {
    const { err, out } = await zkServer('--config', dir, 'print-cmd');
    assert.match(err, new RegExp(`^Using config: ${config}$`, 'm'));
    assert.match(out, new RegExp(`^"node" ".*picket\\.js" server "${config}" > ".*\\.out" 2>&1`));
    const named = await runScript(ZK_SERVER, ['print-cmd', 'zoo.cfg'], { ZOOCFGDIR: dir });
    assert.match(named.err, new RegExp(`^Using config: ${config}$`, 'm'));
  });

  it('prints its usage', async () => {
    const { code, err } = await zkServer('begin');
    assert.equal(code, 2);
    assert.match(err, /^Usage: .* \{start\|start-foreground\|stop\|version\|restart\|status\|pr/);
  });
});

describe('the scripts', { skip, timeout: 60_000 }, () => {
  before(async () => {
    [port = 0] = await claimPorts(1);
    dir = tempDir();
    config = path.join(dir, 'zoo.cfg');
    writeConfig();
  });

  it('run through links to an installed package', async () => {
    const modules = path.join(dir, 'node_modules');
    fs.mkdirSync(path.join(modules, '.bin'), { recursive: true });
    fs.symlinkSync(REPO_DIR, path.join(modules, 'picket'));
    const link = path.join(modules, '.bin', 'zkServer.sh');
    fs.symlinkSync('../picket/deploy/bin/zkServer.sh', link);
    const { code, out } = await runScript(link, ['version']);
    assert.deepEqual([code, /^Picket, version 3\.\d+\.\d+-picket-\d/.test(out)], [0, true], out);
  });

  it('use the picket in the PATH when they are copied', async () => {
    const copies = path.join(dir, 'bin');
    fs.cpSync(BIN, copies, { recursive: true });
    const script = path.join(copies, 'zkServer.sh');
    const PATH = `${copies}:/usr/bin:/bin`;
    const withoutPicket = await runScript(script, ['version'], { PATH });
    assert.equal(withoutPicket.code, 1);
    assert.match(withoutPicket.err, /not built here, and there is no picket in the PATH/);
    const picket = path.join(copies, 'picket');
    fs.writeFileSync(picket, '#!/bin/sh\necho "called with $*"\n', { mode: 0o755 });
    const { out } = await runScript(script, ['version'], { PATH });
    assert.equal(out, 'Picket, version 3.9.5-picket-called with --version\n');
    const cli = await runScript(path.join(copies, 'zkCli.sh'), ['-server', 'a:1', 'ls', '/'], {
      PATH,
    });
    assert.equal(cli.out, 'called with cli -server a:1 ls /\n');
  });

  it('report the same version as the server', async () => {
    const server = new Program(ZK_SERVER, ['start-foreground', config]);
    await server.waitFor(/picket is up/);
    const response = await until('the server to serve', 10_000, async () => {
      const text = await fourLetter(port, 'srvr');
      return text.includes('Mode:') ? text : undefined;
    });
    const { out } = await zkServer('version');
    const [, version = '?'] = /version (\S+)/.exec(out) ?? [];
    assert.ok(response.startsWith(`Zookeeper version: ${version}, built on`), `${out}${response}`);
    const script = path.join(BIN, 'zkCli.sh');
    const cli = await runScript(script, ['-server', `127.0.0.1:${port}`, 'ls', '/']);
    assert.deepEqual([cli.code, cli.out.trimEnd().split('\n').at(-1)], [0, '[zookeeper]']);
    await server.stop('SIGTERM');
  });
});
