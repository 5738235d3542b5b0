/** Listing devices in sysfs directories. */
import { deepEqual } from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { listDirectory } from '../../../../node/common/signals/kernel-files.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('names are sorted numerically, and a missing directory is empty', async () => {
  const directory = tempDir();
  const names = ['BAT0', 'hwmon2', 'hwmon10', 'hwmon10a2', 'hwmon10a11', 'rpi-poe'];
  for (const name of names.toReversed()) fs.writeFileSync(path.join(directory, name), '');
  deepEqual(await listDirectory(directory), names);
  fs.rmSync(directory, { recursive: true });
  deepEqual(await listDirectory(directory), []);
});
