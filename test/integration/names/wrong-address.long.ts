/** More ways to lose a name or an address than wrong-address.interop.ts has time for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { skipWithoutHomeNetwork as skip } from '../../helpers/net/home-network.ts';
import { AVAHI, LateBoard } from '../../helpers/net/late-boards.ts';
import { formThreeBoards, moveAll } from './moving-boards.ts';

test('a name conflict, and keeping a new name', { skip }, async (t) => {
  const [one, two, three] = await formThreeBoards(t);
  const stranger = await LateBoard.create(one.net);
  t.after(() => stranger.remove());
  await stranger.assignAddresses(9);
  await two.restartAvahi('away');
  await stranger.startAvahi('board2', ['eth0']);
  await two.restartAvahi();
  const own = /Avahi has renamed this board to board2-2.local.* disconnect 10.99.0.9/;
  const seen = /its board, 10.99.0.2, was renamed to board2-2.local/;
  // First while the server still has its connections.
  await Promise.all([two.diagnose(own), one.diagnose(seen)]);
  await Promise.all([one.restart(), two.restart()]);
  await Promise.all([two.server?.waitFor(own), one.server?.waitFor(seen)]);
  const [command] = await Promise.all([two.diagnose(own), three.diagnose(seen)]);
  await two.refuses('leave', ExitCode.rejected, own);
  await stranger.sh(`${AVAHI} --kill`);
  await two.shell(command);
  await two.awaitHealthy();

  await two.shell('hostnamectl set-hostname attic; systemctl restart avahi-daemon');
  const line = 'server.2=attic.local:2888:3888;2181';
  for (const board of [one, two, three]) board.set(line);
  await two.restart();
  await one.succeeds(`members replace 2 ${line} --login-file ${one.path('super-login')}`);
  assert.match(await two.awaitHealthy(), /attic.local/);
  await two.succeeds('leave --force');
});

test('hand-written entries: swapped addresses, and no Avahi', { skip }, async (t) => {
  const boards = await formThreeBoards(t);
  const [, two] = boards;
  const lines = [1, 2, 3].map((it) => ` 10.99.0.${it}\tboard${it}.local # rack`);
  for (const { net } of boards) net.setHosts(lines);
  await moveAll(boards, ['10.99.0.2', '10.99.0.3', '10.99.0.1']);
  const command = await two.diagnose(/10.99.0.3 for board3.local \(now 10.99.0.1\).* reserve/);
  await two.refuses('leave', ExitCode.rejected, /etc.hosts or DNS is outdated/);
  await Promise.all(boards.map((board) => board.shell(command)));
  await two.awaitHealthy();

  await moveAll(boards, ['10.98.0.1', '10.98.0.2', '10.98.0.3']);
  for (const { net } of boards) await net.sh(`${AVAHI} --kill`);
  await two.restart();
  await two.diagnose(/board2.local \(now 10.98.0.2\), 10.99.0.2 for board1.local \(silent/);
});

test('a board on several networks, and a member whose IP address changes', { skip }, async (t) => {
  const [one, two] = await formThreeBoards(t);
  await two.net.sh(`ip address add 10.99.0.50/32 dev eth0 scope link
    for name in wlan0 tailscale0 port; do ip link add $name up type veth peer name veth$name
      ip link set veth$name up; done
    ip link set port master docker0
    ip address add 192.168.2.2/24 dev wlan0; ip route add default via 192.168.2.1
    ip address add 100.64.0.2/32 dev tailscale0`);
  const { program } = await two.invite();
  await program.waitFor(/reach 10.99.0.2:\d+, replace it with 192.168.2.2:\d+ or 100.64.0.2:\d+\./);
  await program.stop();

  await one.succeeds('leave --force');
  const { join } = await two.invite();
  await one.succeeds(`${join} --address 10.99.0.1`);
  await one.net.sh('ip -4 address flush eth0; ip address add 10.99.0.21/24 dev eth0');
  await one.restart();
  await Promise.all([one.server?.waitFor(/following/), two.server?.waitFor(/so it cannot lead/)]);
  await one.diagnose(/is listed at 10.99.0.1, but this board has 10.99.0.21/);
});
