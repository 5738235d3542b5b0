/** Listing devices in sysfs directories. */
import { deepEqual } from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { listDirectory } from '../../../firmware-host/signals/kernel-files.ts';

test('names are sorted numerically, and a missing directory is empty', async () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-names-'));
  const names = ['BAT0', 'hwmon2', 'hwmon10', 'hwmon10a2', 'hwmon10a11', 'rpi-poe'];
  for (const name of names.toReversed()) fs.writeFileSync(path.join(directory, name), '');
  deepEqual(await listDirectory(directory), names);
  fs.rmSync(directory, { recursive: true });
  deepEqual(await listDirectory(directory), []);
});
