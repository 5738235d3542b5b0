/** `picket config` on three boards with an emulated systemd. The cases share one ensemble. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { after, before, test } from 'node:test';
import { type Client, connect, type Lock } from '../../../node/client/library/index.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import {
  diagnose,
  form,
  type SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { killAll, until } from '../../helpers/system/processes.ts';

const PASSWORD = 'correct horse';
const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
const boards = await threeBoards();
const [a, b, c] = boards;
const systems = new Map(boards.map((it) => [it, new FakeSystemd(it.file)]));
const systemOf = (board: SetupBoard): FakeSystemd => systems.get(board) ?? assert.fail();
let client: Client;
let lock: Lock;

const run = (board: SetupBoard, args: string[], input = '') =>
  board.launch([...args, '--config', board.file], { ...board.options, input }).awaitExit(90_000);

before(async () => {
  for (const board of boards) board.options = { env: systemOf(board).env };
  await form(a, b, c);
  client = await connect(boards.map((it) => `127.0.0.1:${it.clientPort}`).join());
  lock = await client.lock('/lock');
});

after(async () => {
  await client?.close();
  for (const system of systems.values()) system.kill();
  await killAll();
});

test('MQTT with a login takes one command per board, and a client keeps its lock', async () => {
  const settings = [
    `picket.mqtt.url=mqtt://127.0.0.1:${await claimPorts(1)}`,
    "picket.mqtt.username=bob's *;",
    'picket.mqtt.passwordFile=-',
  ];
  const local = 'picket.flash.dailyBudgetMb=900';
  const first = await run(a, ['config', 'set', ...settings, local], `${PASSWORD}\r\n`);
  assertExit(first, 0, /server 2\) still differs.*server 3\) still differs.*Run there/s);
  assert.match(first.output, /the MQTT bridge cannot connect/);
  assert.equal(a.read('mqtt-password.1'), `${PASSWORD}\n`);
  assert.equal(fs.statSync(a.path('mqtt-password.1')).mode & 0o7, 0);
  const line = /^ {2}sudo picket (.*)$/m.exec(first.output)?.[1];
  const pasted = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`])
    .toString()
    .trim()
    .split('\n');
  assert.deepEqual(pasted, ['config', 'set', ...settings]);

  const others = await Promise.all([run(b, pasted, PASSWORD), run(c, pasted, 'mistyped')]);
  for (const exit of others) assertExit(exit, 0, /is serving/);
  const list = await a.succeeds('config list', /server 3\) still differs in .*passwordFile\.\n/);
  assert.doesNotMatch(list, /differs in .*Port/);
  assert.match(list, /superDigest=\(hidden\)/);
  assertExit(await run(c, pasted, PASSWORD), 0, /is serving\..*All boards agree/s);
  assert.deepEqual(
    fs.readdirSync(c.dir).filter((it) => /mqtt|undo/.test(it)),
    ['mqtt-password.2'],
  );

  const { pid } = systemOf(c);
  assertExit(await run(c, pasted, PASSWORD), 0, /Unchanged.*No restart/);
  await c.succeeds('config set picket.domain.3=rack=c maxClientCnxns=60', /Changed.*No restart/);
  assert.equal(systemOf(c).pid, pid);
  const brds = (await run(a, ['4lw', 'brds'])).output;
  assert.match(brds, /"picket.mqtt.username":"\w{6}"/);
  assert.doesNotMatch(brds + list + first.output, /horse|super:/);
  assert.ok(lock.isHeld);
});

test('if the server exits, the old file returns, also after a killed command', async (t) => {
  const text = c.read();
  const [port] = await claimPorts(1);
  const line =
    'config set metricsProvider.httpHost=127.0.0.1 ' +
    `metricsProvider.httpPort=${port} metricsProvider.className=${PROMETHEUS}`;
  const release = systemOf(c).holdStops();
  const orders = systemOf(c).calls.length;
  const killed = c.start(line);
  await until('the order to restart', 60_000, () => systemOf(c).calls.length > orders);
  await killed.stop('SIGKILL');
  // The port is taken after the checks.
  const rival = net.createServer().listen(port, '127.0.0.1');
  t.after(() => rival.close());
  await once(rival, 'listening');
  release();
  const hasExited = () => systemOf(c).log.includes(`${port}`) && systemOf(c).pid === undefined;
  await until('the exit of the new server', 60_000, hasExited);
  assert.doesNotMatch(await c.succeeds('config list', /has not finished/), /config set metrics/);
  assertExit(await c.run(line), ExitCode.unreachable, /undone, and .* serving again/);
  assert.equal(c.read(), text);
  await c.refuses(line, ExitCode.invalidInvocation, /metrics port \d+ is taken/);
  assert.ok(lock.isHeld);
});

test('a replaced key is reported before the restart, but a rotation is not', async () => {
  const key = a.read('cluster-key');
  const newKey = `${'5e'.repeat(20)}c0ffee\n`;
  fs.writeFileSync(b.path('cluster-key'), newKey);
  const problem = /is not the key that the running server uses.* copy the file back/;
  assertExit(await run(b, ['check']), 0, problem);
  assert.match(await diagnose(b), problem);
  await b.refuses('restart', ExitCode.invalidInvocation, problem);
  fs.writeFileSync(b.path('cluster-key'), key);

  fs.writeFileSync(b.path('new-key'), newKey, { mode: 0o600 });
  b.set(`picket.cluster.secondKeyFile=${b.path('new-key')}`);
  await b.succeeds('restart');

  fs.writeFileSync(b.path('super-login'), 'super:secret\n');
  assertExit(await run(b, ['check']), 0, /superDigest: does not match .*super-login/);
});

test('a relay restarts only picket-host, and doctor asks for that after a hand edit', async () => {
  for (const board of boards) assert.match(board.read(), /^picket\.host\.agent=auto$/m);
  const relay = 'picket.power.1=shelly,url=http://127.0.0.1:1';
  const { length } = systemOf(a).calls;
  // The fake systemd starts no agent.
  await a.succeeds(
    `config set ${relay}`,
    /No restart is needed.*agent is not running.*every board/s,
  );
  await a.succeeds('config unset picket.power.1');
  assert.deepEqual(systemOf(a).calls.slice(length), ['restart picket-host.service']);
  a.set(relay);
  const finding = /only at the next restart of picket-host.* sudo systemctl restart picket-host/;
  assert.match((await a.start('doctor').awaitExit(60_000)).output.replace(/\s+/g, ' '), finding);
  a.set('picket.power.1');
  assert.doesNotMatch(await a.succeeds('config set picket.host.agent=always'), /Run there/);
  assert.doesNotMatch(await b.succeeds('config list'), /differs in .*picket\.host\.agent/);
});

test('a refused restart changes nothing, and a board that is down is named', async () => {
  systemOf(b).kill();
  await a.refuses('config set maxCnxns=500 --wait 1s', ExitCode.boardNeeded, /not restarted/);
  await a.succeeds('config list', /server 2\) could not be compared: it does not respond/);
});
