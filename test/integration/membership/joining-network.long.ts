/** Names, firewalls and cloned cards for `picket join` and `leave`, in network namespaces. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';

const { conflict, invalidInvocation: invalid, rejected, unreachable } = ExitCode;
const skip = namespacesSkipReason() ?? false;
const HOSTS = [1, 2, 3].map((it) => `10.99.0.${it} board${it}.local`);

test('two boards named raspberrypi, and names that do not resolve', { skip }, async (t) => {
  const a = await boot(t, 1);
  const b = await boot(t, 2, a.net);
  for (const board of [a, b]) board.name = 'raspberrypi';
  await a.refuses('init', unreachable, /raspberrypi.local does not resolve.* avahi-daemon/);
  const first = '10.99.0.1 raspberrypi.local';
  for (const { net } of [a, b]) net.setHosts([first]);
  const { join, program } = await a.invite('init');
  assert.match(program.output, /raspberrypi.local:2181\n.*not protected yet.*\n.*client port 2181/);
  await b.refuses(join, conflict, /join: \S+ is another machine, 10.99.0.1; rename/);
  b.net.setHosts(['10.99.0.2 raspberrypi.local']);
  await b.refuses(`${join} --replace`, conflict, /for the ensemble, .* another machine.* rename/);
  await b.refuses(`${join} --address 127.0.0.1`, invalid, /only on loopback/);
  await b.refuses(`${join} --address 10.99.0.1`, invalid, /does not have 10.99.0.1/);

  b.name = 'board2';
  b.net.setHosts(HOSTS);
  await b.refuses(join, unreachable, /board2.local does not resolve on raspberrypi/);
  a.net.setHosts([first, ...HOSTS]);
  await b.refuses(join, unreachable, /raspberrypi.local does not resolve on board2/);
  b.net.setHosts([first, ...HOSTS]);
  await b.succeeds(join, /Connect string: raspberrypi.local:2181,board2.local:2181/);
});

test('a blocked port is named before anything is written', { skip }, async (t) => {
  const a = await boot(t, 1);
  const b = await boot(t, 2, a.net);
  const { join, host } = await a.invite('init');
  const blocks = [
    [a, host.split(':')[1], `cannot reach ${host}`],
    ...[2181, 2888, 3888].flatMap((port) =>
      [a, b].map((it) => [it, port, `TCP port ${port} of ${it.name}`] as const),
    ),
  ] as const;
  for (const [{ net }, port, text] of blocks) {
    await net.sh(`nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }
      add rule inet t c iifname eth0 tcp dport ${port} drop'`);
    await b.refuses(join, unreachable, new RegExp(`${text}.* firewall`));
    await net.sh('nft delete table inet t');
  }
  await b.succeeds(`${join} --address 10.99.0.2`, /DHCP.*Both voters/s);
});

test('a cloned card neither replaces nor removes its original', { skip }, async (t) => {
  const a = await boot(t, 1);
  const [b, clone] = [await boot(t, 2, a.net), await boot(t, 3, a.net)];
  const { join } = await a.invite('init');
  await b.succeeds(join);
  clone.copyCard(b);
  clone.startServer();
  await clone.refuses(join, conflict, /has data already.* --local for a cloned disk/);
  await clone.refuses('leave', rejected, /may be a clone.* --local/);

  // As in Debian's /etc/hosts, a board's own name may always lead to itself.
  clone.name = 'board2';
  clone.net.setHosts(HOSTS.with(1, '127.0.1.1 board2.local'));
  await clone.refuses(join, conflict, /another machine.* rename/);
  await clone.refuses('leave', rejected, /may be a clone.* --local/);
  await clone.succeeds('leave --local');
  clone.name = 'board3';
  clone.net.setHosts(HOSTS);
  await clone.succeeds(join, /Voters: servers 1, 2 and 3\. Tolerates 1 failure/);
});

/** A board with the default ports, whose commands see the host name `name`. */
async function boot(t: TestContext, number: number, first?: LateBoard) {
  const net = await LateBoard.create(first);
  t.after(() => net.remove());
  await net.assignAddresses(number);
  net.setHosts(HOSTS);
  const files = await SetupBoard.create('clientPort=2181', 'clientPortAddress');
  const board = Object.assign(files, { net, name: `board${number}`, address: '' });
  const withName = ['unshare', '-u', 'sh', '-ec', 'hostname "$0"; exec "$@"'];
  board.launch = (args, options) =>
    net.start([...withName, board.name, process.execPath, MAIN, ...args], options?.env);
  return board;
}
