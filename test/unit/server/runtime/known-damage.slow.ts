/** What damage on a running server changes in the ensemble's decisions, on simulated disks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RestartOutcome } from '../../../../node/core/boards/self-care.ts';
import { replaceFileSync } from '../../../../node/storage/log/replace-file.ts';
import { flipByte, listFiles, RepairScene } from '../../../helpers/sim/repair-scene.ts';
import type { SimBoard } from '../../../sim/world/sim-board.ts';

const SCRUB = 'picket.scrub.intervalMs=1000';
const NO_REPAIR = [SCRUB, 'picket.repair=false'];

type Damage = (board: SimBoard) => void;

const zero =
  (file: string): Damage =>
  ({ drive: { disk } }) =>
    disk.corrupt(file, 0, new Uint8Array(disk.peek(file).length), true);

const edit =
  (file: string, from: RegExp, to: string): Damage =>
  ({ drive: { disk } }) =>
    disk.corrupt(file, 0, Buffer.from(`${Buffer.from(disk.peek(file))}`.replace(from, to)), true);

const flipSnapshots =
  (start: number, end?: number): Damage =>
  (board) => {
    for (const file of listFiles(board, /\.snap$/).slice(start, end)) flipByte(board, file, 100);
  };

const flipOldestSegment: Damage = (board) =>
  flipByte(board, listFiles(board, /\.seg$/)[0] ?? '', 4100);

/** It includes transactions that no snapshot covers. */
const damageJournal: Damage = (board) => {
  for (const file of listFiles(board, /\.seg$/)) zero(file)(board);
};

const DAMAGES: Record<string, [Damage, RestartOutcome | undefined]> = {
  'a zeroed voters file': [zero('/data/voters'), 'fails'],
  'a missing voters file': [({ drive }) => drive.disk.removeSync('/data/voters'), undefined],
  'a zeroed ensemble file': [zero('/data/ensemble'), undefined],
  'a changed ensemble id': [edit('/data/ensemble', /^id=.{6}/m, 'id=000000'), undefined],
  'a changed ensemble id without a checksum': [
    edit('/data/ensemble', /checksum(.*\n)id=.{6}/, 'ch3cksum$1id=000000'),
    'fails',
  ],
  'changed voters': [edit('/data/voters', /^1:2:3/m, '1:2:7'), 'fails'],
  'the journal': [damageJournal, 'fails'],
  'a segment that the snapshot covers': [flipOldestSegment, undefined],
  'a segment that only the newest snapshot covers, and that snapshot': [
    (board) => {
      flipOldestSegment(board);
      zero(listFiles(board, /\.seg$/)[1] ?? '')(board);
      flipSnapshots(-1)(board);
    },
    'fails',
  ],
  'the newest snapshot': [flipSnapshots(-1), undefined],
  'the older snapshot': [flipSnapshots(-2, -1), undefined],
  'all snapshots': [flipSnapshots(0), 'fails'],
};

async function awaitReport(scene: RepairScene, sid: number): Promise<void> {
  const view = () => scene.leader?.peer?.boards.view().boards[sid - 1];
  await scene.runUntil(() => view()?.dataProblem !== undefined);
  await scene.runFor(3000);
}

function verdicts(scene: RepairScene): unknown[] {
  const { mayFail, boards } = scene.leader?.peer?.boards.view() ?? assert.fail('no leader');
  return [mayFail, ...boards.map(({ isSpare }) => isSpare)];
}

async function returnsAfterPowerCut(scene: RepairScene, board: SimBoard): Promise<boolean> {
  board.cutPower();
  board.start();
  await scene.runFor(10_000, () => board.isServing);
  return board.isServing;
}

for (const [name, [damage, outcome]] of Object.entries(DAMAGES)) {
  test(`only damage that stops a restart costs the tolerance: ${name}`, async () => {
    const scene = await RepairScene.start(NO_REPAIR);
    const board = scene.board(1);
    damage(board);
    await awaitReport(scene, 1);
    assert.equal(board.peer?.dataStatus.onRestart, outcome);
    assert.deepEqual(verdicts(scene), outcome ? [0, false, false, false] : [1, true, true, true]);
    assert.equal(await returnsAfterPowerCut(scene, board), outcome === undefined);
  });

  test(`a rewrite from memory lets the server return alone: ${name}`, async () => {
    const scene = await RepairScene.start([SCRUB]);
    const board = scene.board(1);
    damage(board);
    await scene.runUntil(() => board.peer?.dataStatus.repairs === 1);
    await scene.runFor(3000);
    assert.deepEqual(verdicts(scene), [1, true, true, true]);
    scene.board(2).cutPower();
    assert.ok(await returnsAfterPowerCut(scene, board));
    assert.equal(board.peer?.dataStatus.state, 'intact');
  });
}

test('myid and the superseded file of a former ensemble are scrubbed', async () => {
  const scene = await RepairScene.start([SCRUB]);
  const board = scene.board(1);
  const { disk } = board.drive;
  const files = { '/data/myid': '1\n', '/data/superseded': `id=${'a'.repeat(16)}\n` };
  for (const [file, text] of Object.entries(files)) replaceFileSync(disk, file, text);
  assert.ok(await returnsAfterPowerCut(scene, board));
  for (const [index, [file, text]] of Object.entries(files).entries()) {
    zero(file)(board);
    await scene.runUntil(() => board.peer?.dataStatus.onRestart === 'fails');
    await scene.runUntil(() => board.peer?.dataStatus.repairs === index + 1);
    assert.equal(`${Buffer.from(disk.readDirectSync(file, 0, 4096))}`, text);
  }
});

test('changing the voters during a pass raises no alarm', async () => {
  const scene = await RepairScene.start([SCRUB, 'reconfigEnabled=true'], 1);
  for (let round = 0; round < 10; round += 1) await scene.setVoters([1 + 3 * (round % 2), 2, 3]);
  for (const { peer } of scene.boards) assert.equal(peer?.dataStatus.repairs, 0);
});

test('a server that would repair itself may go down, but no other', async () => {
  const scene = await RepairScene.start([SCRUB]);
  const board = scene.board(1);
  board.drive.disk.isFull = true;
  damageJournal(board);
  await awaitReport(scene, 1);
  assert.equal(board.peer?.dataStatus.onRestart, 'repairs');
  assert.deepEqual(verdicts(scene), [0, true, false, false]);
  board.drive.disk.isFull = false;
  assert.ok(await returnsAfterPowerCut(scene, board));
});

test('a damaged voter that still runs does not keep another from its repair', async () => {
  const scene = await RepairScene.start([SCRUB]);
  scene.board(2).drive.disk.isFull = true;
  damageJournal(scene.board(2));
  await awaitReport(scene, 2);
  scene.damage(1).start();
  await scene.awaitRepair(scene.board(1));
});

test('a hot board stays up if it would not return, or if the quorum relies on damage', async () => {
  for (const [damagedSid, keepsRunning] of [
    [1, true],
    [2, true],
    [0, false],
  ] as const) {
    const scene = await RepairScene.start([...NO_REPAIR, 'reconfigEnabled=true'], 2);
    await scene.setVoters([1, 2, 3, 4, 5]);
    if (damagedSid > 0) {
      damageJournal(scene.board(damagedSid));
      await awaitReport(scene, damagedSid);
    }
    const hot = scene.board(1);
    hot.setTemperature(90);
    // The sensors are polled through promises, which settle between the calls.
    for (let step = 0; step < 400 && hot.halts.length === 0; step += 1) await scene.runFor(250);
    assert.equal(hot.halts.length === 0, keepsRunning, `damage on server ${damagedSid}`);
  }
});

test('a damaged leader transfers leadership to an intact voter, and only to one', async () => {
  const scene = await RepairScene.start(NO_REPAIR);
  for (const sid of [2, 3]) flipSnapshots(-1)(scene.board(sid));
  await scene.runUntil(() => scene.leader?.sid === 1);
  flipSnapshots(-1)(scene.board(1));
  await scene.runFor(30_000, () => scene.leader?.sid !== 1);
  assert.equal(scene.leader?.sid, 1);
});

test('automatic voters swap a damaged leader for a standby', async () => {
  const scene = await RepairScene.start([...NO_REPAIR, 'reconfigEnabled=true'], 1);
  for (const board of scene.boards) {
    board.kill();
    board.config = { ...board.config, voters: { max: 3, isEligible: true, delayMs: 1000 } };
  }
  for (const board of scene.boards) board.start();
  await scene.runUntil(() => scene.boards.every((it) => it.isServing));
  const leader = scene.leader ?? assert.fail();
  damageJournal(leader);
  await scene.runUntil(() => leader.peer?.role === 'observing');
});
