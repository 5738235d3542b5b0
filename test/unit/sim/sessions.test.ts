import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';
import { startLiveEnsemble } from '../../helpers/sim/live-ensemble.ts';
import { Sessions } from '../../sim/checkers/sessions.ts';

test('a client may see its session expire only after that is committed', async () => {
  const live = await startLiveEnsemble();
  const [record] = live.history.sessions;
  assert.ok(record !== undefined);
  live.client.stop();
  await live.awaitTrees(({ sessions }) => sessions.size === 0);
  record.end = { how: 'expired', atMs: live.ensemble.time.nowMs };
  live.sessions.finish();
  record.end = { how: 'expired', atMs: 1 };
  assert.throws(() => live.sessions.finish(), /expire at 1\.0; .* committed only at \d+\.\d/);
});

test('detects an expiry that was never committed', () => {
  const builder = new HistoryBuilder();
  builder.session('c1', 1).end = { how: 'expired', atMs: 5 };
  assert.throws(() => new Sessions(builder.scene).finish(), /that was never committed/);
});

test('detects a response after the session was closed', async () => {
  const live = await startLiveEnsemble();
  const operation = live.client.request({ type: OpCode.closeSession });
  assert.ok(operation !== null);
  live.client.stop();
  await live.awaitTrees(({ sessions }) => sessions.size === 0);
  live.sessions.finish();
  operation.outcome = { type: 'ok', zxid: zxidOf(9), result: {} };
  assert.throws(() => live.sessions.finish(), /was answered as of 0x100000009 after its end/);
});

test('detects an ephemeral without a session', async () => {
  const live = await startLiveEnsemble();
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const create = { type: OpCode.create2, path: '/e', data: null, acl, flags: 1, ttlMs: 0 } as const;
  live.client.request(create);
  await live.awaitTrees((tree) => tree.get('/e') !== undefined);
  live.sessions.finish();
  const board = live.ensemble.board(2);
  const tree = board.peer?.replica.tree;
  const [record] = live.history.sessions;
  assert.ok(tree?.get('/e') !== undefined && record !== undefined);
  tree.sessions.delete(record.id);
  assert.throws(() => live.sessions.finish(), /board 2 has \/e of unknown session/);
  // The closeSession has left an ephemeral behind.
  const header = { session: record.id, cxid: 0, zxid: zxidOf(9), timeMs: 0 };
  const txn = { type: OpCode.closeSession, paths: [] } as const;
  const result = { type: OpCode.closeSession, err: 0, path: null, stat: null, results: null };
  assert.throws(
    () => live.sessions.afterApply(board, { header, txn, result }),
    /\/e exists after its closeSession/,
  );
});

test('detects an abandoned session that remains, and a live one that expires', async () => {
  const live = await startLiveEnsemble();
  live.sessions.onIdlePhase();
  live.sessions.finish();
  const [record] = live.history.sessions;
  assert.ok(record !== undefined);
  live.client.stop();
  assert.throws(() => live.sessions.finish(), /keeps .*, whose client is gone, for too long/);
  await live.awaitTrees(({ sessions }) => sessions.size === 0);
  live.sessions.finish();
  record.end = { how: 'expired', atMs: live.ensemble.time.nowMs };
  assert.throws(() => live.sessions.finish(), /has expired although its client pinged/);
});
