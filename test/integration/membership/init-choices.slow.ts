/** The options of `picket init`, what joining boards inherit, and near misses. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { connect } from '../../../node/client/library/index.ts';
import { readJaasFile } from '../../../node/common/config/jaas.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import {
  awaitStatus,
  diagnose,
  SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { killAll } from '../../helpers/system/processes.ts';

afterEach(killAll);

const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
const usersOf = (file: string) => Object.fromEntries(readJaasFile(file).users('Server'));

test('joining boards inherit the choices and secrets, and leave deletes them', async () => {
  const [a, b, c] = await threeBoards();
  const [ca = ''] = rootCertificates;
  fs.writeFileSync(a.path('ca.pem'), `${ca}\n-----BEGIN PRIVATE KEY-----\n`);
  const url = `mqtts://localhost:${await claimPorts(1)}`;
  const broker = `--mqtt ${url} --mqtt-ca-file ${a.path('ca.pem')} --mqtt-username bridge`;
  const init = `init ${broker} --web-ui read --require-login ann --domain power=ups1`;
  const first = await a.succeeds(
    `${init} --mqtt-password-file - --no-invite`,
    /localhost .* loopback/,
    {
      input: '\ufeffbroker secret\r\n',
    },
  );
  const [, password = ''] = /user +ann\n +password +(\w+)/.exec(first) ?? [];
  assert.match(first, /PICKET_SASL_FILE.*kazoo/s);

  const { program, join } = await a.invite(init);
  assert.match(program.output, /keep their passwords: ann.*user and broker passwords/s);
  assert.doesNotMatch(program.output, /Stopping|reusing/);
  const others = `Other { ${MODULE} token="unrelated"; };\n`;
  assert.doesNotMatch(fs.readdirSync(a.dir).join(), /jaas/);
  // An ensemble from an earlier release has its users in such a file.
  fs.writeFileSync(a.path('jaas.conf'), `Server { ${MODULE} "user_b@x"="q\\"x"; };\n${others}`);
  a.set(`picket.sasl.jaasFile=${a.path('jaas.conf')}`);
  const second = await b.succeeds(`${join} --domain power=UPS1`, /localhost .* loopback/);
  const similar = /power=UPS1 of server 2 and power=ups1 of server 1 count as two/;
  assert.match(second, similar);
  const users = { 'b@x': 'q"x' };
  assert.deepEqual(usersOf(b.path('jaas.conf')), users);
  assert.doesNotMatch(b.read('jaas.conf'), /unrelated/);
  assert.equal(b.read('mqtt-password'), 'broker secret\n');
  assert.equal(b.read('mqtt-ca.pem').replace(/\s/g, ''), ca.replace(/\s/g, ''));
  for (const name of ['jaas.conf', 'mqtt-password'])
    assert.equal(fs.statSync(b.path(name)).mode & 0o27, 0);
  for (const line of [
    'picket.mqtt.catchUp=true',
    'picket.mqtt.locks=true',
    'picket.page=read',
    'picket.access=closed',
  ])
    assert.ok(b.read().includes(`\n${line}\n`), line);
  assert.ok(!b.read().includes(a.dir));

  const address = `127.0.0.1:${b.clientPort}`;
  const client = await connect(address, { sasl: { user: 'ann', password } });
  await client.create('/mine', '').finally(() => client.close());
  assert.equal(
    (await b.launch(['get', '/mine', '--server', address]).awaitExit(30_000)).code,
    ExitCode.denied,
  );

  const own = c.path('own.conf');
  fs.writeFileSync(own, `${others}Server { ${MODULE} user_stale="s" user_ann="old"; };\n`);
  c.set(`picket.sasl.jaasFile=${own}`);
  const third = await c.succeeds(join, /loses users .*: stale/);
  assert.deepEqual(usersOf(own), users);
  await awaitStatus(c, similar);
  assert.match(await diagnose(c), similar);
  const visible = [program.output, second, third, b.server?.output, b.read()].join();
  assert.doesNotMatch(visible, new RegExp(`${password}|broker secret`));

  await c.succeeds('leave --force', /Delete \S+own\.conf yourself/);
  assert.ok(c.read('own.conf').startsWith(others));
  fs.writeFileSync(b.path('mqtt-password.1'), 'from picket config set');
  await b.succeeds('leave --force', /MQTT is turned off.*users are deleted/s);
  assert.deepEqual(fs.readdirSync(b.dir), ['data', 'zoo.cfg']);
  assert.doesNotMatch(b.read(), /^(picket\.(mqtt|sasl|page|access)|enforce)/m);
  await b.succeeds('init --no-invite', /earlier ensemble required logins/);
});

test('init closes only a new ensemble, and join takes its mode', async () => {
  const [a, b, c] = await threeBoards();
  const [closed, open] = [
    /Only programs on the boards .* allow ADDRESS/,
    /Any machine may connect/,
  ];
  const modeOf = (board: SetupBoard) =>
    board
      .read()
      .match(/^(picket\.access|enforce).*/gm)
      ?.join();
  // A server that has run, but has never had a client, counts as new.
  await a.startServer().waitFor(/picket is up/);
  await a.server?.stop('SIGTERM');
  await a.succeeds('init --no-invite --mqtt mqtt://127.0.0.1:1 --mqtt-public', closed);
  assert.match(a.read(), /^picket\.mqtt\.public=true$/m);
  await a.succeeds('init --no-invite', closed);
  b.set('picket.access=open');
  await b.succeeds((await a.invite()).join, /can read a secret in the arguments/);
  assert.equal(modeOf(b), 'picket.access=closed');

  await c.startServer().waitFor(/picket is up/);
  await c.write('/old');
  await c.server?.stop('SIGTERM');
  await c.succeeds('init --no-invite', open);
  await b.succeeds('leave --force');
  assert.doesNotMatch(b.read(), /^picket\.(access|mqtt\.public)/m);
  await b.succeeds('init --no-invite --open', open);
  const { program, printed } = await b.invite('init');
  assert.match(program.output, open);

  await c.succeeds('leave --force');
  c.set('picket.access=closed', 'enforce.auth.enabled=true', 'enforce.auth.schemes=sasl');
  const [, secret = '', line = ''] = /^echo (\w+) \| .* (join .*)/.exec(printed) ?? [];
  assert.doesNotMatch(await c.succeeds(line, /Joined/, { input: `${secret}\n` }), /arguments/);
  assert.equal(modeOf(c), undefined);
});

test('init refuses bad options and quoted values, and replaces leftover secrets', async () => {
  const board = await SetupBoard.create();
  const broker = '--mqtt mqtt://127.0.0.1:1 --mqtt-username u';
  const refused: [string, RegExp][] = [
    ['--mqtt-username u', /need --mqtt URL/],
    [broker, /needs --mqtt-password-file/],
    [`${broker} --mqtt-password-file ${'a'.repeat(32)}`, /no such file/],
    [`--mqtt mqtt://u:${'a'.repeat(32)}@127.0.0.1`, /must not contain credentials/],
    [`--mqtt mqtts://127.0.0.1 --mqtt-ca-file ${board.file}`, /must be a PEM file/],
    ['--require-login super', /reserved/],
    ['--mqtt mqtt://127.0.0.1:1', /has no login.*--mqtt-username NAME.*--mqtt-public/s],
    ['--open --require-login', /cannot be used with/],
    ['--web-ui on', /off, local, read/],
  ];
  for (const [options, pattern] of refused)
    await board.refuses(`init --no-invite ${options}`, ExitCode.invalidInvocation, pattern);
  for (const line of [`clientPort="${board.clientPort}"`, "picket.voters='3'"]) {
    board.flash(line);
    await board.refuses(
      'init --no-invite',
      ExitCode.invalidInvocation,
      /the quotes are read as part/,
    );
  }
  board.flash('picket.voters=3', 'syncLimit="9"');
  fs.writeFileSync(board.path('cluster-key'), 'left by an earlier installation\n');
  fs.writeFileSync(board.path('super-login'), 'super:earlier\n');
  await board.succeeds('init --no-invite', /syncLimit: the quotes.*is now \S+cluster-key\.old\.1/s);
  for (const name of ['cluster-key', 'super-login']) {
    assert.doesNotMatch(board.read(name), /earlier/);
    assert.match(board.read(`${name}.old.1`), /earlier/);
  }
});
