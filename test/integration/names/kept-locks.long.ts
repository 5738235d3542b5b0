/** In a closed ensemble, a board's programs keep their locks at the other boards' servers. */
import { test } from 'node:test';
import { skipWithoutHomeNetwork as skip } from '../../helpers/net/home-network.ts';
import { formThreeBoards, holdLock } from './moving-boards.ts';

test('a halted server, and a new lease', { skip }, async (t) => {
  const [one, , three] = await formThreeBoards(t);
  await one.succeeds('access', /^Closed/);

  await t.test("the board's own server halts", async () => {
    const assertKept = await holdLock(three, 'board3.local');
    await three.server?.stop();
    await assertKept();
    three.startServer();
    await one.awaitHealthy();
  });

  await t.test('the board gets a new lease', async () => {
    const assertKept = await holdLock(three, 'board1.local,board2.local --no-learn-servers');
    await three.net.assignAddresses(13);
    await assertKept();
    await one.awaitHealthy();
  });
});
