/** Real processes: a leader that gets SIGSTOP between its election and its first client. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

/**
 * Once the file `armed` exists, the next server that logs its election writes the file `frozen` and
 * stops itself. Discovery takes only milliseconds, so a signal from outside may be too late.
 */
const PRELOAD = `
  const fs = require('node:fs');
  const { writeSync } = fs;
  fs.writeSync = (fd, bytes, ...rest) => {
    const count = writeSync(fd, bytes, ...rest);
    if (fd === 2 && bytes.includes('"elected leader"') && fs.existsSync(__dirname + '/armed')) {
      fs.writeFileSync(__dirname + '/armed', String(process.pid));
      fs.renameSync(__dirname + '/armed', __dirname + '/frozen');
      process.kill(process.pid, 'SIGSTOP');
    }
    return count;
  };`;

test('the others do not wait initLimit for a leader that freezes when it is elected', async (t) => {
  const dir = tempDir();
  const [preload, frozen] = [path.join(dir, 'freeze.cjs'), path.join(dir, 'frozen')];
  fs.writeFileSync(preload, PRELOAD);
  // Only heartbeats can end the wait: initLimit and syncLimit outlast the test.
  const limits = { initLimit: 2000, syncLimit: 2000 };
  const ensemble = await PicketEnsemble.start(3, { ...limits, nodeFlags: ['-r', preload] });
  t.after(() => ensemble.stop());
  const oldLeader = await awaitLeader(ensemble);
  fs.writeFileSync(path.join(dir, 'armed'), '');
  await ensemble.kill(oldLeader, 'SIGSTOP');
  await until('an elected leader to freeze', 30_000, () => fs.existsSync(frozen));
  const pid = Number(fs.readFileSync(frozen, 'utf8'));
  const others = [1, 2, 3].filter((sid) => ensemble.pid(sid) !== pid);
  assert.equal(others.length, 2);
  await ensemble.kill(oldLeader, 'SIGKILL');
  await ensemble.restart(oldLeader, false);
  await ensemble.awaitServing(others);
});
