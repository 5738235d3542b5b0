/** The library and the commands against a closed ensemble, for whose servers loopback is another machine. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { RefusedError } from '../../../node/client/session/client-error.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { LocalEnsemble, type LocalServer } from '../../helpers/servers/local-ensemble.ts';
import { eventually } from '../../helpers/system/processes.ts';

const BOB = { user: 'bob', password: 'correct horse' };
const ALLOW = /this machine, 127\.0\.0\.1\. .* any board: sudo picket allow 127\.0\.0\.1$/;
const REFUSED = { code: 'NoAuth', message: ALLOW };

test('connect fails with the remedy, unless a login or another server admits', async (t) => {
  const { servers, names } = await startClosed(t, 3);
  await assert.rejects(connect(names), REFUSED);
  const wrong = { login: { ...BOB, password: 'x' } };
  await assert.rejects(connect(names, wrong), { code: 'NoAuth', message: /check the user name/ });
  for (const options of [{ login: BOB }, { sasl: BOB }]) {
    await using client = await connect(names, options);
    assert.ok((await client.whoAmI()).some(({ id }) => id === 'bob'));
  }
  for (const server of servers) {
    setListed([server], true);
    await using client = await connect(names);
    assert.equal(client.server, `127.0.0.1:${server.clientPort}`);
    setListed([server], false);
  }
});

test('the commands print the remedy once, and exit as for any denial', async (t) => {
  const { names } = await startClosed(t, 3);
  const { denied, wrapperFailed } = ExitCode;
  const commands = {
    'get /': denied,
    bench: denied,
    'lock /a -- true': wrapperFailed,
    'cli ls /': 1,
  };
  for (const [line, exitCode] of Object.entries(commands)) {
    const { code, stderr } = await runPicket(line.split(' '), { env: { PICKET_SERVER: names } });
    assert.equal(code, exitCode, stderr);
    assert.match(stderr.trim(), ALLOW);
    assert.equal(stderr.match(/picket allow/g)?.length, 1, stderr);
  }
});

test('a required login is not answered with picket allow', async (t) => {
  const strict = ['enforce.auth.enabled=true', 'enforce.auth.schemes=sasl'];
  const { names } = await startClosed(t, 1, strict);
  const message = /requires a login; set PICKET_SASL_FILE .* picket user add NAME$/;
  await assert.rejects(connect(names), { code: 'NoAuth', message });
});

test("a refusal is final beside a dead server, unless that is this machine's", async (t) => {
  const { names } = await startClosed(t, 1);
  const [port] = await claimPorts(1);
  await assert.rejects(connect(`${names},127.0.0.2:${port}`), REFUSED);
  const outage = { code: 'Timeout', message: /picket allow/ };
  await assert.rejects(connect(`${names},localhost:${port}`, { timeoutMs: 500 }), outage);
});

test('a holder keeps its lock through a brief refusal, and loses it in a long one', async (t) => {
  const { servers, names } = await startClosed(t, 1);
  setListed(servers, true);
  const errors: Error[] = [];
  const onError = (error: Error) => void errors.push(error);
  await using client = await connect(names, { sessionTimeoutMs: 3000, onError });
  const lock = await client.lock('/pump');
  setListed(servers, false);
  await eventually('the report', () => errors.length > 0);
  assert.match(errors[0]?.message ?? '', ALLOW);
  setListed(servers, true);
  await client.sync();
  assert.equal(lock.signal.aborted, false);

  setListed(servers, false);
  await once(lock.signal, 'abort');
  await eventually('the client to give up', () => client.state === 'closed');
  await assert.rejects(client.get('/'), REFUSED);
  assert.equal(errors.length, 2);
  setListed(servers, true);
  await using next = await connect(names);
  await next.lock('/pump', { ifAvailable: true }, () => undefined);
});

test('a client that logs in later is refused only until then', async (t) => {
  const { names } = await startClosed(t, 1);
  const client = new ZooKeeperClient({ connectString: names });
  t.after(() => client.close());
  await client.connect();
  await assert.rejects(client.getChildren('/'), RefusedError);
  await client.addAuth('digest', Buffer.from(`${BOB.user}:${BOB.password}`));
  assert.deepEqual(await client.getChildren('/'), ['zookeeper']);
});

test('a global IPv6 address comes with its network', () => {
  const explain = (address: string): string =>
    new RefusedError('pi', { address, requiresLogin: false, hasLogin: false }).message;
  assert.match(explain('2001:db8:0:7:a:b:c:d'), /allow 2001:db8:0:7::\/64\)/);
  assert.doesNotMatch(explain('fe80:0:0:0:a:b:c:d'), /\/64/);
});

async function startClosed(t: TestContext, count: number, lines: readonly string[] = []) {
  const ensemble = await LocalEnsemble.start(count, { config: ['picket.access=closed', ...lines] });
  t.after(() => ensemble.stop());
  const { servers } = ensemble;
  setListed(servers, false);
  return { servers, names: servers.map((it) => `127.0.0.1:${it.clientPort}`).join() };
}

function setListed(servers: readonly LocalServer[], isListed: boolean): void {
  for (const { access } of servers.map(({ runtime }) => runtime.clients)) {
    access.isListed = () => isListed;
    // This also makes the server review its connections.
    access.setJaasUsers(new Map([[BOB.user, BOB.password]]));
  }
}
