/** `doctor` names a rename and stale entries in /etc/hosts, and its remedies work as printed. */
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { skipWithoutHomeNetwork as skip } from '../../helpers/net/home-network.ts';
import { formThreeBoards, moveAll } from './moving-boards.ts';

test('a board is renamed, and a new router changes all addresses', { skip }, async (t) => {
  const boards = await formThreeBoards(t);
  const [one, two] = boards;

  await t.test('a new host name', async () => {
    // A running server would still use the last known address of the old name.
    await Promise.all(boards.map((board) => board.server?.stop()));
    await two.shell('hostnamectl set-hostname attic; systemctl restart avahi-daemon');
    for (const board of boards) board.startServer();
    const own = /board2.local, but a new host name has renamed this board to attic.local/;
    const seen = /board2.local, but its board, 10.99.0.2, was renamed to attic.local/;
    await Promise.all([two.server?.waitFor(own), one.server?.waitFor(seen)]);
    const [command] = await Promise.all([
      two.diagnose(own),
      one.diagnose(seen),
      two.refuses('leave', ExitCode.rejected, own),
    ]);
    await two.shell(command);
    await two.awaitHealthy();
  });

  await t.test("the playbooks' entries in /etc/hosts", async () => {
    const lines = [1, 2, 3].map((it) => `10.99.0.${it} board${it} board${it}.local`);
    for (const { net } of boards) net.setHosts(['# BEGIN picket.cluster', ...lines]);
    await moveAll(boards, ['10.98.0.11', '10.98.0.12', '10.98.0.13']);
    const command = await two.diagnose(
      /^.etc.hosts has stale entries: 10.99.0.2 for board2.local \(now 10.98.0.12\).*run site/,
    );
    await Promise.all(boards.map((board) => board.shell(command)));
    await two.awaitHealthy();
  });
});
