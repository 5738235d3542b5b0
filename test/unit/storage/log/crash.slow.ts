/** Crashes the machine at every disk operation of a journal workload. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { errorCode } from '../../../../node/core/system-error.ts';
import { epochOf, makeZxid } from '../../../../node/core/zxid.ts';
import { StorageError } from '../../../../node/storage/log/errors.ts';
import { appendNow, summary, txnBytes } from '../../../helpers/storage/log-journal.ts';
import { checkStable, recoverSmall, Workload } from '../../../helpers/storage/log-workload.ts';
import { SimCrash, SimDisk } from '../../../helpers/storage/sim-disk.ts';

const STEPS = 60;
const SEEDS = 6;

function runWorkload(seed: number, crashAt: number): { disk: SimDisk; workload: Workload } {
  const disk = new SimDisk();
  if (crashAt > 0) disk.failAt(crashAt, { type: 'crash' });
  const workload = new Workload(disk, seed);
  workload.run(STEPS);
  return { disk, workload };
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`seed ${seed}: power loss at any operation loses nothing acknowledged`, () => {
    const { operations } = runWorkload(seed, 0).disk;
    assert.ok(operations > 100, `${operations} operations`);
    for (let crashAt = 1; crashAt <= operations; crashAt += 1) {
      const { disk, workload } = runWorkload(seed, crashAt);
      assert.ok(disk.hasCrashed);
      disk.powerCut(new Prng(seed * 10_000 + crashAt));
      const recovered = recoverSmall(disk);
      workload.check(recovered, `seed ${seed}, operation ${crashAt}`);
      checkStable(disk, recovered, crashAt);
    }
  });
}

test('power loss during recovery does not change what is recovered', () => {
  const { operations } = runWorkload(7, 0).disk;
  for (let crashAt = 3; crashAt <= operations; crashAt += 5) {
    const { disk, workload } = runWorkload(7, crashAt);
    disk.powerCut(new Prng(crashAt));
    for (let recoveryStep = 1; ; recoveryStep += 1) {
      const copy = disk.clone();
      copy.failAt(recoveryStep, { type: 'crash' });
      if (!crashes(() => recoverSmall(copy))) break;
      copy.powerCut(new Prng(recoveryStep));
      const recovered = recoverSmall(copy);
      assert.deepEqual(summary(recovered), summary(recoverSmall(disk.clone())));
      workload.check(recovered, `operation ${crashAt}, then ${recoveryStep} of the recovery`);
    }
  }
});

test('a kill at any operation loses nothing, even if power loss follows', () => {
  const { operations } = runWorkload(8, 0).disk;
  for (let crashAt = 1; crashAt <= operations; crashAt += 1) {
    const { disk, workload } = runWorkload(8, crashAt);
    disk.kill();
    const recovered = recoverSmall(disk);
    workload.check(recovered, `operation ${crashAt}`);
    checkStable(disk, recovered, crashAt);
  }
});

test('the journal stays usable across many crashes', () => {
  const disk = new SimDisk();
  let expected: unknown = summary(recoverSmall(disk));
  for (let seed = 1; seed <= 60; seed += 1) {
    const recovered = recoverSmall(disk);
    assert.deepEqual(summary(recovered), expected);
    const last = recovered.txns.at(-1)?.zxid ?? 0;
    const next = seed % 5 === 0 ? makeZxid(epochOf(last) + 1, 1) : last + 1;
    appendNow({ disk, recovered }, [{ type: 'txn', zxid: next, txn: txnBytes(next) }], last);
    disk.kill();
    expected = summary(recoverSmall(disk));
    disk.powerCut(new Prng(seed));
  }
});

for (const code of ['EIO', 'ENOSPC']) {
  test(`${code} at any journal, snapshot or purge operation loses nothing acknowledged`, () => {
    for (const seed of [10, 11, 12]) {
      const totalOperations = runWorkload(seed, 0).disk.operations;
      for (let failAt = 1; failAt <= totalOperations; failAt += 1) {
        const disk = new SimDisk();
        const workload = new Workload(disk, seed);
        disk.failAt(failAt, { type: 'error', code });
        try {
          workload.run(STEPS);
        } catch (error) {
          // A failure during startup is thrown, and there is nothing to lose yet.
          if (!(error instanceof StorageError) && errorCode(error) !== code) throw error;
        }
        disk.clearFaults();
        disk.powerCut(new Prng(failAt));
        const recovered = recoverSmall(disk);
        workload.check(recovered, `seed ${seed}, operation ${failAt}`);
        checkStable(disk, recovered, failAt);
      }
    }
  });
}

test('a flush that fails at any operation is never acknowledged', () => {
  const { operations } = runWorkload(9, 0).disk;
  for (let failAt = 8; failAt <= operations; failAt += 1) {
    const disk = new SimDisk();
    let failures = 0;
    const onFailed = (): void => {
      failures += 1;
    };
    const { journal } = recoverSmall(disk, onFailed);
    disk.failAt(failAt, { type: 'error', code: 'EIO' });
    let acknowledged = 0;
    for (let counter = 1; counter <= 30; counter += 1) {
      const zxid = makeZxid(1, counter);
      journal.append([{ type: 'txn', zxid, txn: txnBytes(zxid) }], 0, () => {
        assert.equal(failures, 0, 'nothing is acknowledged after a failure');
        acknowledged = counter;
      });
      disk.runNext();
      disk.runNext();
    }
    disk.run();
    assert.ok(failures <= 1);
    disk.powerCut(new Prng(failAt));
    assert.ok(recoverSmall(disk).txns.length >= acknowledged);
  }
});

function crashes(action: () => unknown): boolean {
  try {
    action();
    return false;
  } catch (error) {
    if (error instanceof SimCrash) return true;
    throw error;
  }
}
