/** Commands and clients with `.local` names, while two boards and the DNS server are unplugged. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import {
  dropIncoming,
  setNameServices,
  skipWithoutHomeNetwork as skip,
} from '../../helpers/net/home-network.ts';
import { ALL_NAMES, formHomeEnsemble } from './home-ensemble.ts';

const LIBRARY = new URL('../../../node/exports/index.js', import.meta.url).href;
const ALL = `--server ${ALL_NAMES}`;

test('two of five boards are unplugged, and the first ran DNS', { skip }, async (t) => {
  const { board, unplug } = await formHomeEnsemble(t);
  const own = board(3);
  const lock = (server: string, ...command: string[]) =>
    own.launch(['lock', '--server', server, '/lock', '--', ...command]);
  // It learns the other servers, whose names it has to resolve without DNS.
  const holder = lock('board1.local', 'sh', '-c', 'echo held; cat');
  await holder.waitFor(/held/);
  await unplug(1);
  await unplug(2);
  await own.net.awaitOutput(['status'], /^Degraded.*Tolerates no/);

  await t.test('status finds the living boards', async () => {
    assertExit(await own.run(`status ${ALL}`), ExitCode.impaired, /^Degraded/);
    const dead = await own.run('status --server board1.local');
    assertExit(dead, ExitCode.notAsked, /cannot resolve board1.local: .*DNS server does not/);
  });

  await t.test('a lock is kept and taken, and the library connects', async () => {
    const script = `const zk = await (await import('${LIBRARY}')).connect('${ALL_NAMES}');
      console.log(await zk.children('/lock')); await zk.close();`;
    const program = own.net.start([process.execPath, '--input-type=module', '-e', script]);
    assert.match(await program.awaitSuccess(), /lock-/);
    holder.closeInput();
    await holder.awaitSuccess();
    assert.match(await lock(ALL_NAMES, 'echo', 'taken').awaitSuccess(), /taken/);
  });

  await t.test('a server keeps no resolver process', async () => {
    assert.equal(await own.net.sh(`pgrep -aP ${own.server?.pid} || true`), '');
  });

  await t.test('recover finds the survivors', async () => {
    await own.server?.stop();
    await board(4).net.awaitOutput(['status'], /No leader.*2 could not be checked/);
    const exit = await own.run('recover');
    assertExit(exit, ExitCode.notRecovered, /board4.local +epoch.*\n.*board5.local +epoch/);
  });

  await t.test('a lookup that does not finish is not a board that is off', async () => {
    // Only DNS is left to resolve the names.
    await own.net.sh('rm /run/avahi-daemon/socket; echo options timeout:1 >>/etc/resolv.conf');
    await dropIncoming(own.net, 'udp sport 5353');
    setNameServices(own.net, 'files dns');
    const exit = await own.run('recover --off board1.local,board2.local --yes');
    assertExit(exit, ExitCode.notRecovered, /board4.local +NOT CHECKED.*servers 4 and 5 may be/s);
    assert.doesNotMatch(exit.output, /no answer|--off \S*board/);
    own.net.setHosts(['10.99.0.4 board4.local', '10.99.0.5 board5.local']);
    assertExit(await own.run('recover'), ExitCode.notRecovered, /enough for a quorum/);
  });
});
