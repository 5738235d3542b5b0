/** When the host agent restarts its server, with real processes that exit in various ways. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { ServerLauncher } from '../../../../firmware-host/host/server-launcher.ts';
import { KERNEL_LOCK_NAME } from '../../../../node/storage/log/layout.ts';
import { lockDirectory } from '../../../../node/storage/log/lock/lock-file.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { lacksPrograms } from '../../../helpers/system/system-commands.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

describe('the server launcher', () => {
  let directory: string;
  let timers: ManualTimers;
  let log: RecordingLog;
  let launcher: ServerLauncher;

  beforeEach(() => {
    directory = tempDir();
    timers = new ManualTimers();
    log = new RecordingLog();
  });

  afterEach(() => launcher.stop());

  /** Starts a fake server that appends a letter to a file and then executes `program`. */
  function start(program: string): void {
    const countFile = path.join(directory, 'runs');
    launcher = new ServerLauncher({
      directory,
      command: ['sh', '-c', `printf x >> ${countFile}; ${program}`],
      noRestartExitCodes: new Set([0, 20]),
      timers,
      log,
      onServerProcess: (process) => process.release(),
    });
    launcher.start();
  }

  function startCount(): number {
    const file = path.join(directory, 'runs');
    return fs.existsSync(file) ? fs.statSync(file).size : 0;
  }

  it('restarts the server with increasing delays', async () => {
    start('exit 21');
    for (const [i, seconds] of [1, 2, 4, 8, 16, 32, 64, 128, 256, 300].entries()) {
      await eventually(
        'the process to exit',
        () => log.count(/exited with code 21; restarting it/) === i + 1,
      );
      timers.advance(1000 * seconds - 1);
      assert.equal(startCount(), i + 1);
      timers.advance(1);
      await eventually('the server to start', () => startCount() === i + 2);
    }
  });

  for (const [reason, program] of [
    ['exited with a permanent error', 'exit 20'],
    ['was stopped on purpose', 'exit 0'],
    ['was terminated before it could handle the signal', 'kill -TERM $$'],
  ] as const) {
    it(`does not restart a server that ${reason}`, async () => {
      start(program);
      await eventually('the process to exit', () => log.count(/will not be restarted/) === 1);
      assert.equal(timers.pendingCount, 0);
    });
  }

  const skip = lacksPrograms('flock');
  it('logs a foreign lock holder once, and starts the server when it exits', {
    skip,
  }, async (t) => {
    const lock = lockDirectory(directory);
    // The lock file names an unknown process, as it would for a server in another container.
    fs.writeFileSync(path.join(directory, KERNEL_LOCK_NAME), 'somebody\n');
    timers.advance(86_400_000);
    const after = t.mock.method(timers, 'after');
    start('exit 0');
    for (let second = 0; second < 600; second += 1) timers.advance(1000);
    assert.ok(after.mock.callCount() < 60, `${after.mock.callCount()} checks in ten minutes`);
    assert.equal(log.count(/is in use by a process that is not visible/), 1);
    assert.equal(startCount(), 0);
    lock.release();
    timers.advance(60_000);
    await eventually('the server to start', () => startCount() === 1);
  });

  it('logs why it cannot start the server', async () => {
    launcher = new ServerLauncher({
      directory,
      command: [path.join(directory, 'none')],
      noRestartExitCodes: new Set(),
      timers,
      log,
      onServerProcess: () => assert.fail(),
    });
    launcher.start();
    await eventually('the error', () => log.count(/cannot start the server: .*ENOENT/) === 1);
    assert.equal(timers.pendingCount, 1);
  });
});
