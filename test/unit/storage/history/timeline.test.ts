/** Reading the past of a subtree from a journal and from kept snapshots. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { State, Timeline } from '../../../../node/storage/history/timeline.ts';
import { flipByte } from '../../../helpers/servers/server-home.ts';
import {
  created,
  deleted,
  ENSEMBLE_ID,
  PastBoard,
  written,
} from '../../../helpers/storage/past-board.ts';
import { OTHER_SESSION } from '../../../helpers/tree/tree-driver.ts';

const changesOf = ({ changes }: Timeline) => changes.map((it) => `${it.kind} ${it.path}`);
const textOf = (state: State | null, at = '/a') => {
  const data = state?.znodes.get(at)?.data;
  return data && Buffer.from(data).toString();
};

test('holds only the subtree and its ancestors', async () => {
  const board = new PastBoard();
  for (const it of ['/a', '/a/b', '/a/b/c', '/a/bb', '/ab']) await board.commit(created(it));
  const expected = ['/', '/a', '/a/b', '/a/b/c'];
  assert.deepEqual([...(await board.read('/a/b')).current.znodes.keys()], expected);
  await board.compact();
  const timeline = await board.read('/a/b');
  assert.deepEqual(timeline.changes, []);
  assert.deepEqual([...timeline.current.znodes.keys()], expected);
});

test('omits revoked proposals, and a tail that the server has not applied', async () => {
  const board = new PastBoard();
  await board.commit(created('/a', 'one'));
  await board.propose(written('/a', 'revoked'));
  await board.truncate(2);
  const applied = await board.propose(written('/a', 'applied'));
  await board.propose(written('/a', 'pending'));
  const stopped = await board.read('/a');
  assert.deepEqual([textOf(stopped.current), stopped.unconfirmed], ['one', 2]);
  const running = await board.read('/a', applied);
  assert.deepEqual(changesOf(running), ['create /a', 'set /a']);
  assert.deepEqual([textOf(running.current), running.unconfirmed], ['applied', 1]);
});

test("omits a failed multi in ZooKeeper's form", async () => {
  const board = new PastBoard();
  await board.commit({
    type: OpCode.multi,
    txns: [created('/a'), { type: OpCode.error, err: -101 }],
  });
  assert.deepEqual(changesOf(await board.read('/a')), []);
});

test('finds the ephemeral znodes of a session whose end does not list them', async () => {
  const board = new PastBoard();
  await board.commit(created('/a'));
  await board.commit(created('/a/old', '', true));
  await board.compact();
  await board.commit(created('/a/new', '', true));
  await board.commit(created('/a/other', '', true), OTHER_SESSION);
  await board.commit({ type: OpCode.closeSession, paths: null });
  const timeline = await board.read('/a');
  assert.deepEqual(changesOf(timeline).slice(2), ['delete /a/old', 'delete /a/new']);
  assert.equal(timeline.ephemeralChanges.size, 4);
});

test('falls back to the nearest earlier state, past damaged and foreign files', async () => {
  const board = new PastBoard();
  const first = await board.commit(created('/a', 'oldest'));
  await board.keep();
  await board.commit(written('/a', 'foreign'));
  await board.keep('b'.repeat(16));
  const asked = await board.commit(written('/a', 'damaged'));
  flipByte(await board.keep(), 60);
  await board.commit(deleted('/a'));
  await board.compact();
  const timeline = await board.read('/a');
  assert.equal(textOf(await timeline.stateAt(asked)), 'oldest');
  assert.match(board.skipped.join(), /^the snapshot is damaged/);
  assert.equal(await timeline.stateAt(first - 1), null);
});

test('ignores a snapshot that the journal has not adopted', async () => {
  const board = new PastBoard();
  const zxid = await board.commit(created('/a', 'abandoned'));
  const file = await board.keep();
  await board.commit(written('/a', 'two'));
  await board.compact();
  fs.renameSync(
    file,
    path.join(board.snapshotDirectory, `${path.basename(file).slice(0, 16)}.snap`),
  );
  assert.equal(await (await board.read('/a')).stateAt(zxid), null);
});

test("does not replay the journal across a leader's copy", async () => {
  const board = new PastBoard();
  await board.commit(created('/a', 'one'));
  const missed = board.miss(written('/a', 'missed'));
  board.miss(written('/a', 'copied'));
  const copiedAt = await board.copy();
  await board.commit(created('/a/b'));
  const timeline = await board.read('/a');
  assert.deepEqual([timeline.copiedAt, changesOf(timeline)], [copiedAt, ['create /a/b']]);
  assert.equal(textOf(timeline.current), 'copied');
  assert.equal(await timeline.stateAt(missed), null);
});

for (const kind of ['a recovery', 'going standalone']) {
  test(`starts at ${kind}, although the journal goes back further`, async () => {
    const [board, id] = [new PastBoard(), 'c'.repeat(16)];
    const before = await board.commit(created('/a', 'predecessor'));
    await board.keep(id);
    const zxid = await board.commit(written('/a', 'taken over'));
    if (kind === 'going standalone') board.setEnsemble(id, undefined, zxid);
    else board.setEnsemble(id, { previousIds: [ENSEMBLE_ID], zxid, founders: [1] });
    await board.commit(deleted('/a'));
    const timeline = await board.read('/a');
    assert.deepEqual(changesOf(timeline), ['delete /a']);
    assert.equal(textOf(await timeline.stateAt(zxid)), 'taken over');
    assert.equal(await timeline.stateAt(before), null);
    await board.compact();
    assert.equal(await (await board.read('/a')).stateAt(before), null);
  });
}
