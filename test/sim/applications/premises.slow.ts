/** The premises of renewals and replays that a whole server upholds, by connecting its parts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { ZabPeer } from '../../../node/core/zab/peer.ts';
import { Boards } from '../boards.ts';
import { Stage } from './stage.ts';

test('a leader confirms no renewal once it has stopped proposing', async () => {
  const boards = new Boards(3);
  const { ensemble } = boards;
  for (const board of ensemble.boards) board.start();
  await boards.runFor(2000);
  const leader = ensemble.leader ?? assert.fail();
  const [holder, writer] = [boards.client(leader.sid), boards.client(leader.sid)];
  await boards.runFor(500);
  // The leader then waits for this write, for a second after it has stopped proposing.
  for (const { drive } of ensemble.boards) drive.stall(3000);
  writer.request({ type: OpCode.setData, path: '/', data: null, version: -1 });
  await boards.runFor(20);
  leader.transferLeadership();
  for (const waitMs of [0, 300]) {
    await boards.runFor(waitMs);
    holder.renew();
    await boards.runFor(100);
    assert.deepEqual([leader.peer?.role, holder.confirmedRenewals.length], ['leading', 1]);
  }
});

test('a follower confirms no renewal if its leader has announced no confirmations', async (t) => {
  for (const name of ['leaderConfirmsSyncs', 'leaderRenewsSessions'] as const)
    t.mock.getter(ZabPeer.prototype, name, () => false);
  const boards = new Boards(3);
  const { ensemble } = boards;
  for (const board of ensemble.boards) board.start();
  await boards.runFor(2000);
  const clients = ensemble.boards.map(({ sid }) => boards.client(sid));
  await boards.runFor(500);
  for (const client of clients) client.renew();
  await boards.runFor(500);
  assert.deepEqual(
    clients.map(({ confirmedRenewals }) => confirmedRenewals.length),
    ensemble.boards.map((it) => (it === ensemble.leader ? 1 : 0)),
  );
});

test('a server offers replays only while its ensemble supports them', (t) =>
  Stage.run(async (stage) => {
    const offers = () => stage.ensemble.boards.map(({ peer }) => peer?.clients.canReplay);
    assert.deepEqual(offers(), [true, true, true]);
    t.mock.getter(ZabPeer.prototype, 'canReplay', () => false);
    await stage.advance(1000);
    assert.deepEqual(offers(), [false, false, false]);
  }));

test('a restarted server knows no results from before its snapshot', () =>
  Stage.run(async (stage) => {
    const board = stage.leader;
    const [zk] = await stage.connect(board);
    const { mzxid } = await zk.set('/', '');
    await Promise.all(Array.from({ length: 200 }, () => zk.set('/', new Uint8Array(1000))));
    await stage.advance(1000);
    board.kill();
    board.start();
    await zk.sync();
    const { replica, clients } = board.peer ?? assert.fail();
    const [[session] = assert.fail()] = replica.tree.sessions.entries();
    assert.equal(clients.results.find(session, mzxid), null);
  }, new Boards(1)));

test('a server that may have got the fence in a snapshot closes its connections', () =>
  Stage.run(
    async (stage) => {
      const { leader, follower, ensemble } = stage;
      const [zk] = await stage.connect(leader);
      await stage.connect(follower, { sessionTimeoutMs: 40_000 });
      const { replica, clients } = follower.peer ?? assert.fail();
      const { tree } = replica;
      const [connection] = [...tree.sessions.entries()].flatMap(
        ([id]) => clients.connectedSession(id) ?? [],
      );
      const others = ensemble.boards.filter((it) => it !== follower);
      const setLinks = (action: 'cut' | 'heal'): void => {
        for (const { host } of others) {
          ensemble.network[action](host, follower.host);
          ensemble.network[action](follower.host, host);
        }
      };
      setLinks('cut');
      while (follower.peer?.role !== 'looking') await stage.advance(50);
      leader.transferLeadership();
      await stage.advance(500);
      await Promise.all(Array.from({ length: 1100 }, () => zk.delete('/none')));
      assert.equal(connection?.isDisconnected, false);
      setLinks('heal');
      while (replica.tree === tree) await stage.advance(1);
      assert.equal(connection?.isDisconnected, true);
    },
    new Boards(3, ['picket.clients.electionPatienceMs=30000']),
  ));
