/** A log file on a stalled disk. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { systemTimers } from '../../../../node/common/system/system-clock.ts';
import { LogFile, LogOutput } from '../../../../node/server/runtime/log-output.ts';
import { watchDiskStalls } from '../../../../node/storage/log/disk-stalls.ts';
import { until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('lines are written by another thread during a stall, and stay in order', async (t) => {
  const name = path.join(tempDir(), 'log');
  const fd = fs.openSync(name, 'a');
  t.after(() => fs.closeSync(fd));
  const file = new LogFile(fd);
  const output = new LogOutput({ write: file.write, notice: () => '?', timers: systemTimers });
  const { mock } = t.mock.method(fs, 'writeSync');
  for (const line of 'abcd') {
    watchDiskStalls(() => ('bc'.includes(line) ? 1000 : 0));
    output.write(line);
  }
  assert.equal(mock.callCount(), 1);
  await until('all lines', 30_000, () => fs.readFileSync(name, 'utf8') === 'abcd');
});
