/** The directory sizes that `conf` and `dirs` report. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { watchDiskStalls } from '../../../../node/storage/log/disk-stalls.ts';
import { directoryBytes } from '../../../../node/storage/log/file-system.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('a directory is not read while a change may hold its lock, or the disk stalls', async () => {
  const directory = tempDir();
  const file = path.join(directory, 'a');
  assert.equal(directoryBytes(directory), 0);
  for (const name of [file, `${file}2`]) fs.writeFileSync(name, 'abc');
  const removal = new Promise((resolve) => new OsDisk().remove(file, resolve));
  assert.equal(directoryBytes(directory), 0);
  await removal;
  watchDiskStalls(() => 1000);
  assert.equal(directoryBytes(directory), 0);
  watchDiskStalls(() => 0);
  assert.equal(directoryBytes(directory), 3);
});
