/** Script commands whose server, the leader, falls silent. The servers have default timeouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ClientLink } from '../../helpers/clients/client-link.ts';
import { SteeringProxy } from '../../helpers/clients/steering-proxy.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program } from '../../helpers/system/processes.ts';

/** With a session timeout of 2 minutes, a connection times out only after 80 s. */
const WAIT_MS = 35_000;

test('commands leave a silent leader, and keep their sessions', async (t) => {
  const ensemble = await PicketEnsemble.start(3, { config: ['maxSessionTimeout=120000'] });
  t.after(() => ensemble.stop());
  const proxy = await SteeringProxy.listen(ensemble);
  t.after(() => proxy.close());
  const env = { PICKET_SERVER: proxy.connectString };
  const start = (line: string): Program => {
    const program = new Program(process.execPath, [MAIN, ...line.split(' ')], { env });
    t.after(() => program.stop());
    return program;
  };
  const leader = await awaitLeader(ensemble);
  const watcher = start('watch /value --timeout 2m');
  const holder = start('lock /lock --session-timeout 2m -- cat');
  holder.write('held\n');
  await Promise.all([watcher.waitFor(/^absent/m), holder.waitFor(/held/)]);
  const { sessionIds } = proxy;
  await proxy.steer(sessionIds, leader);

  await ensemble.kill(leader, 'SIGSTOP');
  t.after(() => ensemble.kill(leader));
  const writer = await connect(connectStringOf(ensemble, [(leader % 3) + 1]));
  t.after(() => writer.close());
  await writer.create('/value', 'new', { timeoutMs: WAIT_MS });
  assert.equal(await start('get /value --timeout 2m').awaitSuccess(WAIT_MS), 'new');
  await watcher.waitFor(/^present.*new/m, WAIT_MS);
  holder.closeInput();
  await holder.awaitSuccess(WAIT_MS);
  assert.deepEqual(await writer.contenders('/lock'), []);
  assert.ok(proxy.sessionIds.every((it) => sessionIds.includes(it)));
});

test("a command's write takes effect once, although its server falls silent", async (t) => {
  const ensemble = await PicketEnsemble.start(1, { config: ['maxSessionTimeout=120000'] });
  const links = [
    await ClientLink.open(ensemble.clientPorts),
    await ClientLink.open(ensemble.clientPorts),
  ];
  const zk = await connect(ensemble.connectString);
  t.after(async () => {
    for (const it of [zk, ...links]) await it.close();
    await ensemble.stop();
  });
  await zk.create('/value');
  for (const link of links)
    link.interfere = ({ type }) => void (type === OpCode.setData && link.hold('all'));
  const env = { PICKET_SERVER: links.map((it) => it.connectString).join() };
  const args = [MAIN, ...'set /value new --timeout 2m'.split(' ')];
  await new Program(process.execPath, args, { env }).awaitSuccess(WAIT_MS);
  assert.equal((await zk.stat('/value'))?.version, 1);
});
