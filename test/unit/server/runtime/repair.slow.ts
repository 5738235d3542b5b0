/** The repair of damaged data at startup, with real servers on simulated disks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { encodeCbor } from '../../../../node/common/formats/cbor.ts';
import { ExitCode } from '../../../../node/server/runtime/exit-codes.ts';
import { readJournal } from '../../../../node/storage/log/journal/journal-reader.ts';
import {
  HEADER_KEY,
  RecordType,
  writeSegmentRecord,
} from '../../../../node/storage/log/journal/record.ts';
import { replaceFileSync } from '../../../../node/storage/log/replace-file.ts';
import { frameHeader } from '../../../../node/storage/log/snapshots/snapshot-format.ts';
import { readRepairRecord } from '../../../../node/storage/replica/repair/repair-record.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import {
  fingerprint,
  flipByte,
  JOURNAL,
  listFiles,
  RepairScene,
  SNAPSHOTS,
} from '../../../helpers/sim/repair-scene.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { serverOf } from '../../../sim/ensemble.ts';
import type { SimBoard } from '../../../sim/world/sim-board.ts';

const RECONFIG = ['reconfigEnabled=true'];
const RECORD = `${SNAPSHOTS}/repair`;

function write(board: SimBoard, file: string, text = ''): void {
  replaceFileSync(board.drive.disk, file, text);
}

function remove(board: SimBoard, pattern: RegExp): void {
  for (const file of listFiles(board, pattern)) board.drive.disk.removeSync(file);
}

function switchOff(board: SimBoard): void {
  board.config = { ...board.config, repair: { ...board.config.repair, isEnabled: false } };
}

/** What `fingerprint` must find once the present data has been set aside. */
function asSetAside(board: SimBoard): string[] {
  return fingerprint(board, /\.(seg|snap)$/).map((it) => `${it}.damaged`);
}

async function assertWaits(scene: RepairScene, boards: SimBoard[], reason: RegExp): Promise<void> {
  const before = boards.map((it) => fingerprint(it));
  for (const board of boards) board.start();
  await scene.runFor(10_000);
  assert.deepEqual(
    boards.map((it) => fingerprint(it)),
    before,
  );
  for (const { peer } of boards) {
    assert.equal(peer?.dataStatus.state, 'waiting');
    assert.match(peer.waitReason ?? '', reason);
    assert.equal(peer.clients.isReadOnly, false);
  }
}

function assertExits(board: SimBoard, reason: RegExp): void {
  const before = fingerprint(board);
  board.start();
  assert.match(board.lastHalt?.reason ?? 'started', reason);
  assert.deepEqual(fingerprint(board), before);
}

/** Leaves the server alone with everything that would let an empty one found an ensemble. */
async function assertCannotFound(scene: RepairScene, board: SimBoard): Promise<void> {
  const { config, host } = board;
  for (const other of scene.boards) scene.network.cut(other.host, host);
  scene.writeServers(board, [serverOf(board.sid)]);
  remove(board, /voters$/);
  write(board, '/data/initialize');
  board.start();
  await scene.runFor(2000, () => board.isServing);
  assert.equal(board.peer?.role, 'looking', board.lastHalt?.reason);
  assert.equal(board.peer.clients.isReadOnly && !board.hasVote, false);
  assert.ok(!board.hasVote || board.peer.replica.tree.lastZxid > 0);
  board.cutPower();
  board.config = config;
  scene.network.healAll();
}

test('a power cut at any disk operation keeps the damaged files, and the repair ends', async () => {
  let step = 1;
  for (; ; step += 1) {
    const scene = await RepairScene.start([...RECONFIG, 'readonlymode.enabled=true'], 1, step);
    await scene.setVoters([1, 2, 3, 4]);
    const board = scene.damage(1);
    const { disk } = board.drive;
    const expected = asSetAside(board);
    write(board, `${JOURNAL}/earlier.damaged`);
    board.start();
    disk.failAt(disk.operations + step, { type: 'crash' });
    await scene.runUntil(() => disk.hasCrashed || board.peer?.dataStatus.repairs === 1);
    if (!disk.hasCrashed) break;
    board.cutPower();
    await assertCannotFound(scene, board);
    board.start();
    await scene.awaitRepair(board);
    assert.deepEqual(fingerprint(board, /\.damaged$/), expected, `step ${step}`);
    assert.deepEqual(listFiles(board, /repaired|initialize/), [`${SNAPSHOTS}/repaired.1`]);
  }
  assert.ok(step > 40, `only ${step} steps`);
});

test('a leader and an observer are repaired too, as are unusable snapshots', async () => {
  const scene = await RepairScene.start([], 1);
  scene.damage(3).start();
  await scene.awaitRepair(scene.board(3));
  const observer = scene.damage(4);
  await scene.interruptRepair(observer);
  switchOff(observer);
  observer.start();
  await scene.awaitRepair(observer);
  const board = scene.board(3);
  board.cutPower();
  for (const file of listFiles(board, /\.snap$/)) flipByte(board, file, 20);
  board.start();
  assert.equal(board.peer?.dataStatus.state, 'waiting');
  await scene.awaitRepair(board);
});

test('a server that can start from its older snapshot keeps its vote', async () => {
  const board = (await RepairScene.start()).board(1);
  board.cutPower();
  flipByte(board, listFiles(board, /\.snap$/).at(-1) ?? '', 20);
  board.start();
  assert.ok(board.hasVote);
});

test('a damaged majority changes nothing, although the leader still has its links', async () => {
  const scene = await RepairScene.start([
    'picket.heartbeat.limitMs=2500',
    'readonlymode.enabled=true',
  ]);
  await assertWaits(scene, [scene.damage(1), scene.damage(2)], /elect a leader without this one/);
});

test('two of five voters are repaired at once', async () => {
  const scene = await RepairScene.start(RECONFIG, 2);
  await scene.setVoters([1, 2, 3, 4, 5]);
  const boards = [scene.damage(1), scene.damage(3)];
  for (const board of boards) board.start();
  for (const board of boards) await scene.awaitRepair(board);
});

test('members that a waiting server learns are stored only with the repair', async () => {
  const scene = await RepairScene.start(RECONFIG, 1);
  const board = scene.damage(1);
  await scene.setVoters([1, 2, 3, 4]);
  scene.board(2).kill();
  await assertWaits(scene, [board], /elect a leader/);
  assert.equal(board.peer?.pendingFlushMs, 0);
  scene.board(2).start();
  await scene.awaitRepair(board);
  assert.equal(board.peer?.peer.members.own, '1:2:3:4');
});

test('the leader is found from a one-server file, or through an observer', async () => {
  const scene = await RepairScene.start(RECONFIG, 2);
  const early = scene.damage(2);
  await scene.runFor(1000);
  await scene.setVoters([1, 3, 4]);
  const late = scene.damage(1);
  scene.writeServers(late, [serverOf(1)]);
  scene.writeServers(early, [serverOf(2), serverOf(5, 'observer')]);
  for (const board of [late, early]) board.start();
  for (const board of [late, early]) await scene.awaitRepair(board);
});

test('the data of another ensemble is left alone', async () => {
  const scene = await RepairScene.start();
  const foreign = (await RepairScene.start([], 0, 2)).damage(1);
  scene.board(1).insertForeignCard(foreign.drive.disk);
  await assertWaits(scene, [scene.board(1)], /serves another ensemble.*picket set-aside/);
});

test('the fourth damage is not repaired, and only the last files are kept', async () => {
  const scene = await RepairScene.start();
  for (let count = 1; count <= 3; count += 1) {
    const board = scene.damage(1);
    const expected = asSetAside(board);
    // The second damage strikes during the first repair.
    await scene.interruptRepair(board);
    if (count === 1) continue;
    board.start();
    await scene.awaitRepair(board);
    assert.deepEqual(fingerprint(board, /\.damaged$/), expected);
  }
  const board = scene.damage(1);
  assertExits(board, /Not repaired: the disk has needed 3 repairs(?!.*set-aside)/);
  remove(board, /repaired\./);
  await scene.awaitRepair(board);
});

test('a damaged record still keeps the server from founding an ensemble', async () => {
  const scene = await RepairScene.start();
  const board = scene.damage(1);
  await scene.interruptRepair(board);
  flipByte(board, RECORD, 120);
  assert.equal(readRepairRecord(board.drive.disk, board.config), null);
  await assertCannotFound(scene, board);
  board.start();
  await scene.awaitRepair(board);
});

test('the record restores the ensemble id and the members', async () => {
  const scene = await RepairScene.start(RECONFIG, 1);
  await scene.setVoters([1, 2, 3, 4]);
  const board = scene.damage(1);
  await scene.interruptRepair(board);
  remove(board, /(ensemble|voters)$/);
  board.start();
  assert.deepEqual(board.peer?.peer.ensembleId, scene.leader?.peer?.peer.ensembleId);
  assert.equal(board.peer?.peer.members.own, '1:2:3:4');
});

test('a failed write halts, and the repair continues only with the journal mounted', async () => {
  const scene = await RepairScene.start();
  const board = scene.damage(1);
  const { disk } = board.drive;
  disk.onRenamed = (_, to) => {
    if (to.endsWith('.damaged')) disk.failNext({ type: 'error', code: 'EIO' });
  };
  board.start();
  await scene.runUntil(() => !board.isRunning);
  assert.equal(board.lastHalt?.exitCode, ExitCode.journalIo);
  assert.throws(() =>
    readJournal({ disk, directory: JOURNAL, snapshotDirectory: SNAPSHOTS, sid: 1 }),
  );
  disk.onRenamed = null;
  const { config } = board;
  board.config = { ...config, dataLogDir: '/unmounted' };
  assertExits(board, /Mount the disk/);
  board.config = config;
  await scene.awaitRepair(board);
});

function replaceSegmentHeader(board: SimBoard, fields: Record<string, number>): void {
  const bytes = Buffer.alloc(4096);
  const body = { type: RecordType.header, payload: encodeCbor(fields) };
  writeSegmentRecord(bytes, 0, body, HEADER_KEY, { prevCrc: 0, batch: 0 });
  board.drive.disk.poke(listFiles(board, /\.seg$/).at(-1) ?? '', bytes);
}

function upgradeSnapshot(board: SimBoard): void {
  const payload = encodeCbor({ kind: 'header', version: 99 });
  const [file = ''] = listFiles(board, /\.snap$/);
  board.drive.disk.poke(file, Buffer.concat([frameHeader(payload, 0), payload]));
}

const REFUSALS: [name: string, prepare: (board: SimBoard) => void, reason: RegExp][] = [
  ['without picket.repair', switchOff, /With picket.repair=true/],
  ['in standalone mode', (it) => Object.assign(it.config, { mode: 'standalone' }), /is damaged/],
  ['without an id', (it) => remove(it, /ensemble$/), /no settled ensemble id/],
  ['after a recovery', (it) => write(it, '/data/superseded'), /a recovery has replaced/],
  ['with unmounted snapshots', (it) => remove(it, /snapshots/), /mount its disk/],
  ['with a newer journal', (it) => replaceSegmentHeader(it, { version: 99 }), /newer version/],
  ['with a newer snapshot', upgradeSnapshot, /newer version/],
  ['with another sid', (it) => replaceSegmentHeader(it, { sid: 2 }), /belongs to server 2/],
];

for (const [name, prepare, reason] of REFUSALS) {
  test(`a damaged server exits ${name}`, async () => {
    const board = (await RepairScene.start()).damage(1);
    prepare(board);
    assertExits(board, reason);
  });
}

test('the stored format of the record stays readable', () => {
  const disk = new SimDisk();
  disk.makeDirectorySync(SNAPSHOTS);
  replaceFileSync(
    disk,
    RECORD,
    fs.readFileSync(`${REPO_DIR}/test/fixtures/recovery/repair`, 'utf8'),
  );
  assert.deepEqual(readRepairRecord(disk, { dataDir: '/data', dataLogDir: '/log' }), {
    number: 2,
    ensemble: { id: '0123456789abcdef', isSettled: true, epoch: 1 },
    journalId: 'ab'.repeat(16),
    voters: '1',
    members: 'server.1=a:2888:3888:participant\nversion=100000002',
  });
});
