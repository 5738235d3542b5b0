/** Durable writes on systems without O_DSYNC, such as Windows. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import type { Done } from '../../../../node/storage/log/disk.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('without O_DSYNC a durable write succeeds only if its flush does', async (t) => {
  const dir = tempDir();
  const name = path.join(dir, 'segment');
  fs.writeFileSync(name, '');
  const file = new OsDisk(false).openSync(name, 'durable');
  const write = () => new Promise((resolve) => file.write([Buffer.from('abc')], 0, resolve));
  assert.equal(await write(), null);
  assert.equal(fs.readFileSync(name, 'utf8'), 'abc');

  const failure = new Error('EIO');
  t.mock.method(fs, 'fdatasync', (_fd: number, done: Done) => done(failure));
  t.mock.method(fs, 'fsyncSync', () => {
    throw failure;
  });
  assert.equal(await write(), failure);
  assert.throws(() => file.writeSync([Buffer.from('abc')], 0), failure);
  file.closeSync();
});
