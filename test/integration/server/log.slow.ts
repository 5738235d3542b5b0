/** The server and the host agent with a log that is full, unread, or the systemd journal. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { fourLetter, parseMntr, serverReport } from '../../helpers/admin/four-letter.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import {
  awaitExit,
  mountSkipReason,
  mountTmpfs,
  ServerHome,
  unmount,
} from '../../helpers/servers/server-home.ts';
import { NotifySocket, notifySkipReason } from '../../helpers/system/notify-socket.ts';
import { killAll, Program, until } from '../../helpers/system/processes.ts';

const skip = process.platform !== 'linux' && 'needs Linux';
let home: ServerHome;
let port: number;
let log: string;

beforeEach(async () => {
  home = new ServerHome();
  log = path.join(home.dir, 'log');
  [port = 0] = await claimPorts(1);
  home.configure(port, ['4lw.commands.whitelist=*', 'admin.enableServer=false', 'noSuchKey=1']);
});

afterEach(() => {
  killAll();
  home.killServer();
  home.remove();
});

function start(command: string, file: string, env: Record<string, string> = {}): Program {
  const args = [file, process.execPath, MAIN, command, home.configFile];
  return new Program('sh', ['-c', 'exec "$@" >>"$0" 2>&1', ...args], { env });
}

async function awaitServing(): Promise<void> {
  await until('the server to serve', 20_000, () => serverReport(port));
}

async function stop(program: Program): Promise<void> {
  process.kill(program.pid, 'SIGTERM');
  assert.equal((await awaitExit(program)).code, 0);
}

function fill(fd: number, code: string): void {
  assert.throws(
    () => {
      for (;;) fs.writeSync(fd, Buffer.alloc(4096, '\n'));
    },
    { code },
  );
}

test('a full log disk drops lines, which are counted and reported later', {
  skip: mountSkipReason(),
}, async () => {
  mountTmpfs(log, 'size=64k');
  try {
    const [filler, out] = [path.join(log, 'filler'), path.join(log, 'out')];
    const fd = fs.openSync(filler, 'w');
    fill(fd, 'ENOSPC');
    fs.closeSync(fd);
    const server = start('server', out);
    await awaitServing();
    fs.rmSync(filler);
    const [notice = ''] = await until('the notice', 20_000, () => {
      return /^.*dropped.*\n/.exec(fs.readFileSync(out, 'utf8')) ?? undefined;
    });
    const { dropped, msg } = JSON.parse(notice);
    assert.ok(dropped > 0);
    assert.match(msg, /ENOSPC/);
    const metrics = parseMntr(await fourLetter(port, 'mntr', 20_000));
    assert.equal(metrics.get('zk_dropped_log_lines'), String(dropped));
    await stop(server);
  } finally {
    unmount(log);
  }
});

for (const command of ['server', 'host']) {
  test(`picket ${command} serves and stops while its log is not being read`, { skip }, async () => {
    execFileSync('mkfifo', [log]);
    const fd = fs.openSync(log, fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
    try {
      fill(fd, 'EAGAIN');
      const program = start(command, log);
      await awaitServing();
      await stop(program);
      assert.equal(await serverReport(port), undefined);
    } finally {
      fs.closeSync(fd);
    }
  });
}

/** The log of a start that fails with an error and a warning. */
async function logOfFailedStart(env: Record<string, string>): Promise<string[]> {
  home.configure('none', ['noSuchKey=1', 'tickTim=1']);
  fs.writeFileSync(log, '');
  const { dev, ino } = fs.statSync(log, { bigint: true });
  await awaitExit(start('server', log, { JOURNAL_STREAM: `${dev}:${ino}`, ...env }));
  return fs.readFileSync(log, 'utf8').trimEnd().split('\n');
}

test('the systemd journal gets the priority of each line, in both formats', { skip }, async () => {
  const lines = await logOfFailedStart({});
  const levels = lines.map((line) => `${line.slice(0, 3)} ${JSON.parse(line.slice(3)).level}`);
  assert.deepEqual([...new Set(levels)], ['<3> error', '<4> warn']);
  assert.match((await logOfFailedStart({ PICKET_LOG: 'pretty' }))[0] ?? '', /^<3>ERROR: /);
  const [invalid = ''] = await logOfFailedStart({ PICKET_LOG_LEVEL: 'loud' });
  assert.match(invalid, /^<3>.*PICKET_LOG_LEVEL=loud/);
});

test('a redirected log gets no priorities from an inherited JOURNAL_STREAM', { skip }, async () => {
  for (const line of await logOfFailedStart({ JOURNAL_STREAM: '1:1' })) JSON.parse(line);
});

test('the systemd-notify helper process has a short command line', {
  skip: notifySkipReason() ?? false,
}, async (t) => {
  const socket = await NotifySocket.listen();
  t.after(() => socket.close());
  const server = start('server', log, socket.environment(0));
  await socket.listener.waitFor(/READY=1/);
  const helper = execFileSync('ps', ['-o', 'args=', '--ppid', String(server.pid)]).toString();
  assert.match(helper, /^sh -c .{1,20} picket-notify\n$/);
});

test('a systemd-notify that hangs does not keep a failed start alive', { skip }, async () => {
  fs.writeFileSync(path.join(home.dir, 'systemd-notify'), '#!/bin/sh\nexec sleep 25\n', {
    mode: 0o755,
  });
  home.configure('none');
  const { PATH } = process.env;
  const server = start('server', log, { NOTIFY_SOCKET: log, PATH: `${home.dir}:${PATH}` });
  assert.equal((await awaitExit(server)).code, 2);
  process.kill(-server.pid, 'SIGKILL');
});
