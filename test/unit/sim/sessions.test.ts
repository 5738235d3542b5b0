import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { liveEnsemble } from '../../helpers/sim/live-ensemble.ts';
import { Told, zxidOf } from '../../helpers/sim/told.ts';
import { Sessions } from '../../sim/checkers/sessions.ts';

test('a client may be told that its session has expired when that is committed', async () => {
  const live = await liveEnsemble();
  const [record] = live.history.sessions;
  assert.ok(record !== undefined);
  live.client.stop();
  await live.untilTrees(({ sessions }) => sessions.size === 0);
  record.end = { how: 'expired', atMs: live.ensemble.time.nowMs };
  live.sessions.finished();
  record.end = { how: 'expired', atMs: 1 };
  assert.throws(() => live.sessions.finished(), /was told at 1\.0 .* committed at \d+\.\d only/);
});

test('a client that is told of an expiry that never happened is seen', () => {
  const told = new Told();
  told.session('c1', 1).end = { how: 'expired', atMs: 5 };
  assert.throws(() => new Sessions(told.scene).finished(), /that was committed never/);
});

test('an answer behind the end of a session is seen', async () => {
  const live = await liveEnsemble();
  const operation = live.client.request({ type: OpCode.closeSession });
  assert.ok(operation !== null);
  live.client.stop();
  await live.untilTrees(({ sessions }) => sessions.size === 0);
  live.sessions.finished();
  operation.outcome = { type: 'ok', zxid: zxidOf(9), result: {} };
  assert.throws(() => live.sessions.finished(), /was answered as of 0x100000009 after its end/);
});

test('an ephemeral whose session is gone is seen', async () => {
  const live = await liveEnsemble();
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const create = { type: OpCode.create2, path: '/e', data: null, acl, flags: 1, ttlMs: 0 } as const;
  live.client.request(create);
  await live.untilTrees((tree) => tree.get('/e') !== undefined);
  live.sessions.finished();
  const board = live.ensemble.board(2);
  const tree = board.peer?.replica.tree;
  const [record] = live.history.sessions;
  assert.ok(tree?.get('/e') !== undefined && record !== undefined);
  tree.sessions.delete(record.id);
  assert.throws(() => live.sessions.finished(), /board 2 has \/e of .*, which is no session/);
  // The transaction that closes it has left something behind.
  const header = { session: record.id, cxid: 0, zxid: zxidOf(9), timeMs: 0 };
  const txn = { type: OpCode.closeSession, paths: [] } as const;
  const result = { type: OpCode.closeSession, err: 0, path: null, stat: null, results: null };
  assert.throws(
    () => live.sessions.applied(board, { header, txn, result }),
    /\/e is there after its closeSession/,
  );
});

test('a session that stays when its client has gone is seen, and one that is lost by rest', async () => {
  const live = await liveEnsemble();
  live.sessions.resting();
  live.sessions.finished();
  const [record] = live.history.sessions;
  assert.ok(record !== undefined);
  live.client.stop();
  assert.throws(() => live.sessions.finished(), /keeps .*, whose client is gone, for too long/);
  await live.untilTrees(({ sessions }) => sessions.size === 0);
  live.sessions.finished();
  record.end = { how: 'expired', atMs: live.ensemble.time.nowMs };
  assert.throws(() => live.sessions.finished(), /has expired although its client pinged/);
});
