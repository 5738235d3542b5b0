/** The simulator injects bit rot exactly where recovery can detect it. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { JournalDamagedError } from '../../../node/storage/log/errors.ts';
import { readJournal } from '../../../node/storage/log/journal/journal-reader.ts';
import { writeRepairFence } from '../../../node/storage/log/repair-fence.ts';
import { startLiveEnsemble } from '../../helpers/sim/live-ensemble.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { injectBitRot, injectDamage } from '../../sim/world/bit-rot.ts';
import type { SimBoard } from '../../sim/world/sim-board.ts';

/** A board whose journal has a sealed segment and an open one, each with some transactions. */
async function createBoardWithHistory(): Promise<SimBoard> {
  const live = await startLiveEnsemble();
  const board = live.ensemble.board(1);
  for (let count = 0; count < 12; count += 1) {
    const flags = CreateMode.persistentSequential;
    const data = Buffer.from(`${count}`);
    const acl = OPEN_ACL_UNSAFE;
    live.client.request({ type: OpCode.create2, path: '/n-', data, acl, flags, ttlMs: 0 });
    await live.runUntil(() => live.client.isConnected && live.client.pending === 0);
    if (count !== 6) continue;
    board.kill();
    board.start();
    await live.awaitTrees((tree) => tree.lastZxid === live.agreement.committed.at(-1)?.zxid);
  }
  return board;
}

function recover(disk: SimDisk, { config }: SimBoard, onSkipped = (): void => {}) {
  const reading = readJournal({
    disk,
    directory: path.join(config.dataLogDir, 'journal'),
    snapshotDirectory: path.join(config.dataDir, 'snapshots'),
    sid: config.sid,
  });
  assert.ok(reading !== null);
  if (reading.history.skippedDamage.length > 0) onSkipped();
  const { promisedEpoch, currentEpoch, committed, snapshotZxid, txns } = reading.history;
  const bytes = txns.map(({ zxid, txn }) => `${zxid} ${Buffer.from(txn).toString('hex')}`);
  return { promisedEpoch, currentEpoch, committed, snapshotZxid, bytes };
}

test('recovery either reports bit rot or returns the intact history', async () => {
  const board = await createBoardWithHistory();
  const intact = recover(board.drive.disk.durableView(), board);
  assert.ok(intact.bytes.length > 5);
  const reported = { bit: 0, 'zeroed sector': 0 };
  const files = new Set<string>();
  for (let at = 0; at < 2000; at += 1) {
    for (const how of ['bit', 'zeroed sector'] as const) {
      const disk = board.drive.disk.durableView();
      const damage = injectBitRot(disk, board.config, { place: at / 2000, how, isCached: false });
      assert.ok(damage !== null);
      files.add(damage.replace(/.*\/(\d+\.seg).*/, '$1'));
      try {
        const recovered = recover(disk, board, () => (reported[how] += 1));
        assert.deepEqual(recovered, intact, damage);
      } catch (error) {
        if (!(error instanceof JournalDamagedError)) throw error;
        reported[how] += 1;
      }
      disk.undoCorruption();
      if (at % 100 === 0) assert.deepEqual(recover(disk, board), intact, `${damage}, healed`);
    }
  }
  assert.ok(files.size >= 2, 'both a sealed and an open segment were corrupted');
  // Recovery must report all damage, except damage past the end of a sealed segment.
  assert.ok(reported.bit > 1500 && reported['zeroed sector'] > 1500, JSON.stringify(reported));
});

test('recovery never skips damage to a transaction above the snapshot', async () => {
  const board = await createBoardWithHistory();
  for (let place = 0; place < 1; place += 0.005) {
    const disk = board.drive.disk.durableView();
    injectDamage(disk, board.config, { what: 'transaction', how: 'bit', place, isCached: false });
    assert.throws(() => recover(disk, board), JournalDamagedError, `at ${place}`);
  }
});

test('a journal that a repair is setting aside gets no damage', async () => {
  const { drive, config } = await createBoardWithHistory();
  const disk = drive.disk.durableView();
  writeRepairFence(disk, path.join(config.dataDir, 'snapshots'), 'moving');
  assert.equal(injectBitRot(disk, config, { how: 'bit', place: 0, isCached: false }), null);
});
