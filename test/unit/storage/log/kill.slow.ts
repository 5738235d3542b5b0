/** kill -9 of a real process on a real file system loses no acknowledged write. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { openDataDirs } from '../../../../node/storage/log/data-dir.ts';
import { recoverJournal } from '../../../../node/storage/log/journal/recovery.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const APPENDER = fileURLToPath(
  new URL('../../../helpers/storage/log-appender.js', import.meta.url),
);

/** Lets the appender run until it has acknowledged `count` more, then kills it. */
async function appendAndKill(directory: string, count: number): Promise<number[]> {
  const child = spawn(process.execPath, [APPENDER, directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let text = '';
  child.stdout.setEncoding('utf8');
  child.stdout.on('data', (chunk: string) => {
    text += chunk;
    if (text.split('\n').length > count) child.kill('SIGKILL');
  });
  const [, signal] = await once(child, 'close');
  assert.equal(signal, 'SIGKILL');
  // Drop the last line, which may be incomplete.
  return text.split('\n').slice(0, -1).map(Number);
}

function recover(directory: string): number[] {
  const dirs = openDataDirs({ dataDir: directory, dataLogDir: directory });
  try {
    const { txns } = recoverJournal({
      disk: new OsDisk(),
      directory: dirs.journalDirectory,
      snapshotDirectory: dirs.snapshotDirectory,
      sid: 1,
      newSeed: () => randomInt(2 ** 32),
      onFailed: (error) => assert.fail(error),
    });
    return txns.map((entry) => entry.zxid);
  } finally {
    dirs.lock.release();
  }
}

test('kill -9 loses nothing acknowledged, across several restarts', async () => {
  const directory = tempDir();
  let acknowledged = 0;
  for (const count of [1, 150, 60, 200]) {
    const printedZxids = await appendAndKill(directory, count);
    assert.ok(printedZxids.length >= count);
    acknowledged = printedZxids.at(-1) ?? acknowledged;
    const recoveredZxids = recover(directory);
    assert.deepEqual(
      recoveredZxids,
      Array.from({ length: recoveredZxids.length }, (_, i) => i + 1),
    );
    assert.ok(recoveredZxids.length >= acknowledged, `${recoveredZxids.length} of ${acknowledged}`);
  }
});
