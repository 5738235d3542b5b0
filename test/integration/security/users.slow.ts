/** `picket user` on a running server. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { LoginClient } from '../../helpers/clients/login-client.ts';
import { diagnose, SetupBoard } from '../../helpers/commands/setup-board.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { killAll } from '../../helpers/system/processes.ts';

afterEach(killAll);

test('users come and go without a restart, for clients and the web UI', async () => {
  const port = await claimPorts(1);
  const admin = ['admin.enableServer=true', `admin.serverPort=${port}`];
  const board = await SetupBoard.create(...admin, 'admin.serverAddress=127.0.0.1', 'tickTime=6000');
  await board.restart();
  const get = (path: string, login: string) =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      headers: { Authorization: `Basic ${Buffer.from(login).toString('base64')}` },
    });
  const logIn = async (user: string, password: string) => {
    const client = await LoginClient.open(board.clientPort, { timeoutMs: 120_000 });
    assert.equal(await client.logIn(user, password), 0);
    return client;
  };
  assert.match(await (await get('/api/me', 'super:x')).text(), /sudo picket user add NAME/);
  const read = async (path: string) => (await fetch(`http://127.0.0.1:${port}/${path}`)).text();
  const [, script = ''] = /<script[^>]* src="\/?([^"]+)"/.exec(await read('')) ?? [];
  const hints = (await read(script)).match(/addauth|picket user add ana/g);
  assert.deepEqual(hints, ['picket user add ana']);

  const special = 'grüne "Tür" \\';
  const [output] = await Promise.all([
    board.succeeds('user add bob'),
    board.succeeds('user add ana --password-file -', /Added/, { input: `${special}\r\n` }),
  ]);
  const [, password = ''] = /shown only now: (\w+)/.exec(output) ?? [];
  const [bob, ana] = [await logIn('bob', password), await logIn('ana', special)];
  assert.equal((await get('/api/me', `ana:${special}`)).status, 200);
  const anonymous = await LoginClient.open(board.clientPort);
  assert.equal(await anonymous.create('/for-bob', 'sasl', 'bob'), 0);
  const stream = await get('/api/live', `bob:${password}`);
  assert.equal(stream.status, 200);
  const streamEnded = assert.rejects(stream.text());
  assert.equal(fs.statSync(board.path('jaas.conf')).mode & 0o7, 0);
  await board.refuses('user add bob', ExitCode.conflict, /exists already.*--password-file -/);
  const [addEve, input] = ['user add eve --password-file -', '#\0a\0'];
  await board.refuses(addEve, ExitCode.invalidInvocation, /input has zero bytes/, { input });
  await board.refuses('user add super', ExitCode.invalidInvocation, /reserved/);

  await board.succeeds('user remove bob');
  assert.equal(await bob.get('/'), 'closed');
  await streamEnded;
  assert.equal((await get('/api/me', `bob:${password}`)).status, 401);
  assert.equal(await ana.get('/'), 0);
  await board.succeeds('user list', /^ana\n$/);
  assert.doesNotMatch(await diagnose(board), /has changed since/);
  assert.doesNotMatch(await board.succeeds('config list'), /restart/i);

  const text = board.read('jaas.conf');
  fs.writeFileSync(board.path('jaas.conf'), 'Server {');
  await board.server?.waitFor(/previous SASL users stay in use: \S+jaas.conf:1/);
  const again = await logIn('ana', special);
  fs.writeFileSync(board.path('jaas.conf'), text);
  await board.succeeds('user add ana --password-file -', /Changed/, { input: 'another' });
  assert.equal(await again.get('/'), 'closed');
  await logIn('ana', 'another');
  assert.ok(!board.server?.output.includes(password));
});

test('the playbooks leave users to the board, and other commands name their playbook', async () => {
  const board = await SetupBoard.create();
  fs.appendFileSync(board.file, '# BEGIN picket.cluster\n# END picket.cluster\n');
  await board.succeeds('user add bob');
  // The playbooks keep only the lines outside their block.
  assert.match(board.read(), /# END picket\.cluster\n.*^picket\.sasl\.jaasFile=/ms);
  for (const [line, remedy] of [
    ['config set maxCnxns=5', /picket_settings.*picket\.cluster\.site$/ms],
    ['invite', /new picket_id.*\n.*picket\.cluster\.reconfigure$/m],
    ['leave', /picket_role=gone.*\n.*picket\.cluster\.reconfigure$/m],
  ] as const) {
    const { code, output } = await board.run(line);
    assert.equal(code, ExitCode.invalidInvocation);
    assert.match(output, remedy);
  }
});
