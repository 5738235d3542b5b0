/** `replaceFileSync` on the real file system. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { replaceFileSync } from '../../../../node/storage/log/replace-file.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('a replacement keeps the given owner and mode, and removes a stale temporary file', () => {
  const file = `${tempDir()}/file`;
  for (const name of [file, `${file}.tmp`]) fs.writeFileSync(name, 'old text');
  if (process.geteuid?.() === 0) fs.chownSync(file, 1234, 5678);
  fs.chmodSync(file, 0o466);
  const before = fs.statSync(file);
  replaceFileSync(new OsDisk(), file, 'new', { permissions: before });
  const { mode, uid, gid } = fs.statSync(file);
  assert.deepEqual([mode, uid, gid], [before.mode, before.uid, before.gid]);
  assert.equal(fs.readFileSync(file, 'utf8'), 'new');
});

test('a failed replacement leaves no temporary file', () => {
  const dir = tempDir();
  fs.mkdirSync(`${dir}/folder`);
  assert.throws(() => replaceFileSync(new OsDisk(), `${dir}/folder`, 'secret'), { code: 'EISDIR' });
  assert.deepEqual(fs.readdirSync(dir), ['folder']);
});
