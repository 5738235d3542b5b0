/** Checks on a server's data directories. `directory-lock.slow.ts` covers the lock itself. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { mock, test } from 'node:test';
import { exitCodeOf } from '../../../../node/server/runtime/halt.ts';
import { openDataDirs } from '../../../../node/storage/log/data-dir.ts';
import {
  ApacheDataError,
  DataDirLockedError,
  JournalMissingError,
} from '../../../../node/storage/log/errors.ts';
import { recoverJournal } from '../../../../node/storage/log/journal/recovery.ts';
import { CRASH_MARKER_NAME, KERNEL_LOCK_NAME } from '../../../../node/storage/log/layout.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { verifyData } from '../../../../node/tools/cli/log/verify.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/** These tests need no lock retries. */
const NO_RETRY = { timeoutMs: 0 };

test('directories are created, locked and released', () => {
  const directory = tempDir();
  const dirs = { dataDir: path.join(directory, 'a'), dataLogDir: path.join(directory, 'b/c') };
  const opened = openDataDirs(dirs);
  assert.equal(opened.journalDirectory, path.join(directory, 'b/c/journal'));
  assert.equal(opened.snapshotDirectory, path.join(directory, 'a/snapshots'));
  assert.throws(() => openDataDirs(dirs, NO_RETRY), DataDirLockedError);
  const shared = { dataDir: path.join(directory, 'd'), dataLogDir: dirs.dataLogDir };
  assert.throws(() => openDataDirs(shared, NO_RETRY), DataDirLockedError);
  opened.lock.release();
  opened.lock.release();
  assert.ok(
    !fs.existsSync(path.join(directory, 'd', CRASH_MARKER_NAME)),
    'a failed attempt releases its locks',
  );
  openDataDirs(dirs).lock.release();
  assert.deepEqual(fs.readdirSync(dirs.dataLogDir), [KERNEL_LOCK_NAME]);
});

test('a dataLogDir that links to dataDir is locked only once', () => {
  const directory = tempDir();
  const dirs = { dataDir: path.join(directory, 'a'), dataLogDir: path.join(directory, 'log') };
  fs.mkdirSync(dirs.dataDir);
  fs.symlinkSync(dirs.dataDir, dirs.dataLogDir);
  const { lock } = openDataDirs(dirs);
  assert.throws(() => openDataDirs(dirs, NO_RETRY), DataDirLockedError);
  lock.release();
  assert.deepEqual(fs.readdirSync(dirs.dataDir), [KERNEL_LOCK_NAME]);
});

test('a symlinked journal directory is locked at its target', () => {
  const directory = tempDir();
  const serverDirs = ['a', 'b'].map((name) => {
    const dataDir = path.join(directory, name);
    fs.mkdirSync(dataDir);
    fs.symlinkSync(directory, path.join(dataDir, 'journal'));
    return { dataDir, dataLogDir: dataDir };
  });
  const [first, second] = serverDirs;
  assert.ok(first !== undefined && second !== undefined);
  const { lock } = openDataDirs(first);
  assert.throws(() => openDataDirs(second, NO_RETRY), DataDirLockedError);
  lock.release();
  openDataDirs(second).lock.release();
});

test('an unmounted journal disk is detected', () => {
  const directory = tempDir();
  const dirs = { dataDir: path.join(directory, 'a'), dataLogDir: path.join(directory, 'b') };
  const { journalDirectory, snapshotDirectory, lock } = openDataDirs(dirs);
  lock.release();
  const options = { disk: new OsDisk(), directory: journalDirectory, snapshotDirectory };
  const { journal } = recoverJournal({
    ...options,
    sid: 1,
    newSeed: () => 1,
    onFailed: assert.fail,
  });
  journal.abandon();
  openDataDirs(dirs).lock.release();
  fs.renameSync(dirs.dataLogDir, path.join(directory, 'away'));
  assert.throws(() => openDataDirs(dirs), JournalMissingError);
  assert.throws(
    () => openDataDirs(dirs),
    /Mount the disk for dataLogDir/,
    'the failed attempt released its lock',
  );
  fs.rmSync(snapshotDirectory, { recursive: true });
  openDataDirs(dirs).lock.release();
});

test('a missing journal is detected even if no snapshot was taken', () => {
  const directory = tempDir();
  const dirs = { dataDir: directory, dataLogDir: directory };
  const { journalDirectory, snapshotDirectory, lock } = openDataDirs(dirs);
  const location = { disk: new OsDisk(), directory: journalDirectory, snapshotDirectory, sid: 1 };
  recoverJournal({ ...location, newSeed: () => 1, onFailed: assert.fail }).journal.abandon();
  lock.release();
  assert.equal(verifyData(dirs).state, 'whole');
  fs.rmSync(journalDirectory, { recursive: true });
  assert.throws(() => openDataDirs(dirs), JournalMissingError);
  fs.mkdirSync(journalDirectory);
  assert.throws(() => openDataDirs(dirs), JournalMissingError);
  const { state, canStart } = verifyData(dirs);
  assert.deepEqual({ state, canStart }, { state: 'damaged', canStart: false });
});

test('ZooKeeper data is refused with a remedy, unless there is also a journal', () => {
  const directory = tempDir();
  const dirs = { dataDir: directory, dataLogDir: directory };
  fs.mkdirSync(path.join(directory, 'version-2'));
  openDataDirs(dirs).lock.release();
  fs.writeFileSync(path.join(directory, 'version-2/log.100000001'), 'ZKLG');
  assert.throws(
    () => openDataDirs(dirs),
    (error) =>
      error instanceof ApacheDataError &&
      /directory that contains only this myid/.test(error.message),
  );
  fs.mkdirSync(path.join(directory, 'journal/lost+found'), { recursive: true });
  assert.throws(() => openDataDirs(dirs), ApacheDataError, 'an empty disk is not a journal');
  fs.writeFileSync(path.join(directory, 'journal/0000000000000001.seg'), '');
  openDataDirs(dirs).lock.release();
});

for (const folder of ['snapshots', 'version-2']) {
  test(`an empty disk mounted at ${folder} is not mistaken for data`, () => {
    const directory = tempDir();
    fs.mkdirSync(path.join(directory, folder, 'lost+found'), { recursive: true });
    fs.writeFileSync(path.join(directory, folder, '.DS_Store'), '');
    assert.doesNotThrow(() =>
      openDataDirs({ dataDir: directory, dataLogDir: directory }).lock.release(),
    );
  });
}

test('a file system that cannot flush a directory is reported with exit code 3', () => {
  const directory = tempDir();
  const fsync = mock.method(fs, 'fsyncSync', () => {
    throw Object.assign(new Error('invalid argument'), { code: 'EINVAL', syscall: 'fsync' });
  });
  const dataDir = path.join(directory, 'new');
  try {
    assert.throws(
      () => openDataDirs({ dataDir, dataLogDir: dataDir }),
      (error) =>
        exitCodeOf(error) === 3 && /file system \(\S+\) does not support fsync/.test(String(error)),
    );
  } finally {
    fsync.mock.restore();
  }
});
