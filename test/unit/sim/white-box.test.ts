/** Tests the checkers that inspect boards, with boards that violate their rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';
import { startLiveEnsemble } from '../../helpers/sim/live-ensemble.ts';
import { AckedDurable, isDurable } from '../../sim/checkers/acked-durable.ts';
import { PrimaryOrder } from '../../sim/checkers/primary-order.ts';
import { Silence } from '../../sim/checkers/silence.ts';

const TXN = new Uint8Array(8);

test('primary order: detects unproposed transactions and gaps', () => {
  const { scene, agreement } = new HistoryBuilder();
  const board = scene.ensemble.board(1);
  const checker = new PrimaryOrder(scene, agreement);
  const apply = (epoch: number, counter: number) => () =>
    checker.beforeApply(board, { zxid: makeZxid(epoch, counter), txn: TXN });
  assert.throws(apply(1, 1), /applies 0x100000001, which no leader has proposed/);
  assert.throws(apply(1, 3), /applies 0x100000003 after 0x100000001/);
  assert.throws(apply(2, 2), / after 0x/);
  assert.throws(apply(0, 1), / after 0x/);
});

test('primary order: detects a second leader in an epoch, and altered content', async () => {
  const live = await startLiveEnsemble();
  const { leader } = live.ensemble;
  const firstLeader = leader?.peer?.peer.leading;
  assert.ok(leader !== undefined && firstLeader);
  const [first] = live.agreement.committed;
  assert.ok(first !== undefined);
  live.primaryOrder.onStart(live.ensemble.board(1));
  const other = { zxid: makeZxid(1, 2), txn: TXN };
  live.primaryOrder.onZabStep(leader, { type: 'propose', zxid: other.zxid, txn: first.txn });
  assert.throws(
    () => live.primaryOrder.beforeApply(live.ensemble.board(1), other),
    /0x100000002, which differs from the proposal/,
  );
  assert.throws(
    () => live.primaryOrder.onZabStep(leader, { type: 'propose', ...other }),
    /proposes 0x100000002 twice/,
  );
  leader.kill();
  await live.runUntil(() => live.ensemble.leader !== undefined);
  const next = live.ensemble.leader?.peer?.peer.leading;
  assert.ok(next && next !== firstLeader);
  Object.defineProperty(next, 'establishedEpoch', { get: () => 1 });
  assert.throws(() => live.primaryOrder.afterEvent(), /leads in epoch 1, which had board/);
});

test('durable when acknowledged: detects a write that no quorum would recover', async () => {
  const live = await startLiveEnsemble();
  const [{ zxid } = { zxid: 0 }] = live.agreement.committed;
  const builder = new HistoryBuilder();
  const session = builder.session('c1', 1);
  const write = builder.addRequest(session, { type: OpCode.delete, path: '/a', version: -1 });
  builder.addResponse(write, zxid, {});
  const checker = new AckedDurable(live.scene, 0);
  const roleOutput = { type: 'role', role: 'leading', leader: 3, epoch: 1 } as const;
  checker.onZabStep(live.ensemble.board(3), { type: 'start' }, [roleOutput]);
  checker.onReply(write);
  builder.addResponse(write, zxidOf(2), {});
  assert.throws(
    () => checker.onReply(write),
    /0x100000002 is acknowledged, but durable only on boards: none/,
  );
  const board = live.ensemble.board(1);
  assert.equal(isDurable(board, zxid), true);
  board.replaceCard(null);
  assert.equal(isDurable(board, zxid), false);
});

test('digests: detects a tree that differs at one zxid', async () => {
  const live = await startLiveEnsemble();
  live.digests.finish();
  const root = live.ensemble.board(3).peer?.replica.tree.get('/');
  assert.ok(root !== undefined);
  root.version += 1;
  assert.throws(() => live.digests.finish(), /at 0x100000001 board \d has/);
});

test('silence: detects a halted process that sends, and ignores other processes', () => {
  const { scene } = new HistoryBuilder();
  const checker = new Silence();
  const { host } = scene.ensemble.board(1);
  checker.onSend(host, 0);
  checker.onHalt({ host });
  checker.onSend(scene.ensemble.board(2).host, 0);
  checker.onSend(host, 1);
  assert.throws(() => checker.onSend(host, 0), /process 0 of 10\.0\.0\.1 sends data after/);
});
