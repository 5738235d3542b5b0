/** Root on a member needs no login option, and gives a foreign ensemble nothing. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { awaitStatus, form, SetupBoard, threeBoards } from '../../helpers/commands/setup-board.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { killAll } from '../../helpers/system/processes.ts';

const SUPER = /^super: /m;
const serversOf = (...boards: SetupBoard[]): string =>
  boards.map(({ clientPort }) => `127.0.0.1:${clientPort}`).join();

after(killAll);

test('without a key or a super login, root manages a closed ensemble', async () => {
  const boards = await threeBoards('reconfigEnabled=true');
  const [a, b] = boards;
  for (const [index, board] of boards.entries()) {
    board.set(
      ...boards.map((it, at) => `server.${at + 1}=${it.address};127.0.0.1:${it.clientPort}`),
    );
    fs.mkdirSync(board.path('data'));
    fs.writeFileSync(board.path('data/myid'), `${index + 1}\n`);
    board.startServer();
  }
  await awaitStatus(a, /^Healthy/);
  const cli = `cli --server ${serversOf(...boards)}`;
  assert.doesNotMatch(await a.succeeds(`${cli} whoami`), SUPER);

  await a.succeeds('access close --yes');
  for (const board of boards) await board.succeeds(`${cli} whoami`, SUPER);
  await a.succeeds('set /group x');
  await a.succeeds(`${cli} setquota -N 5 /group`);
  for (const output of await Promise.all(boards.map((it) => it.succeeds('restart', /is serving/))))
    assert.doesNotMatch(output, /interrupted/);
  assert.doesNotMatch(await a.succeeds('ls /zookeeper'), /picket-stopping/);
  await b.succeeds(`members remove 3 --force --server ${serversOf(a)}`, /^server.2=/m);
});

test('the cluster key admits root at the other members, and nowhere else', async (t) => {
  const [a, b, foreign] = await threeBoards();
  a.set('picket.access=closed');
  await (await form(a, b)).program.stop('SIGINT');
  await b.succeeds(`cli --server localhost:${a.clientPort} whoami`, SUPER);

  await foreign.restart();
  const sent: Buffer[] = [];
  const proxy = new TcpProxy();
  t.after(() => proxy.close());
  let behind = foreign;
  await proxy.listen((client) => {
    proxy.connect(client, behind.clientPort).forward();
    client.on('data', (chunk) => sent.push(chunk));
  });
  const whoami = async (board: SetupBoard): Promise<number> => {
    assert.doesNotMatch(await board.succeeds(`cli --server ${proxy.connectString} whoami`), SUPER);
    return Buffer.concat(sent.splice(0)).length;
  };
  assert.equal(await whoami(b), await whoami(await SetupBoard.create()));

  // A host that has taken a member's name passes the proof on to the real server.
  behind = a;
  fs.rmSync(b.path('super-login'));
  b.set(`server.9=127.0.0.1:1:2:observer;${proxy.port}`);
  await whoami(b);
  await a.server?.waitFor(/connects through a proxy/);
});

test('a login option replaces the identity of root', async () => {
  const board = await SetupBoard.create('picket.access=closed');
  await board.restart();
  await board.succeeds('cli create /private x digest:nobody:x:cdrwa');
  await board.succeeds('get /private', /x/);
  fs.writeFileSync(board.path('login'), 'ana:secret', { mode: 0o600 });
  assertExit(
    await board.run(`get /private --login-file ${board.path('login')}`),
    ExitCode.denied,
    /NoAuth/,
  );
});
