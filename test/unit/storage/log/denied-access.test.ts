import assert from 'node:assert/strict';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { explainDiskError } from '../../../../node/storage/log/errors.ts';

test('a permission error for a temporary file reports its directory', () => {
  const temporary = path.join(os.tmpdir(), 'picket-voters-never-made.tmp');
  const denied = Object.assign(new Error(), { code: 'EACCES', syscall: 'open', path: temporary });
  const { message } = explainDiskError(denied, 'the files');
  assert.ok(message.startsWith(`cannot use ${os.tmpdir()} (EACCES)`), message);
  assert.doesNotMatch(message, /never-made/);
});
