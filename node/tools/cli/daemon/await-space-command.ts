/** `picket await-space`: tells a service manager when to restart a server after a full disk. */
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { listOrEmpty } from '../../../common/formats/optional-files.ts';
import {
  findShortage,
  fullDiskMarkerOf,
  measureFallback,
} from '../../../server/main/free-space.ts';
import { RamFile } from '../../../server/runtime/board/fault-store.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { segmentSeq } from '../../../storage/log/journal/segment-header.ts';
import { journalDirectoryOf } from '../../../storage/log/layout.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { runCommand } from '../../management/command/report.ts';

const POLL_MS = 2000;
/** Testing a quota changes the file system's metadata. */
const HIDDEN_POLL_MS = 60_000;
const FIRST_BACKOFF_SECONDS = 15;
const BACKOFF_SECONDS_MAX = 300;
/** A server that ran for this long starts a new series of restarts. */
const STABLE_SECONDS = 3600;

export function runAwaitSpace(file: string): Promise<number> {
  return runCommand('await-space', async () => {
    const { config } = loadConfigFile(file);
    const marker = fullDiskMarkerOf(config);
    const segments = listSegments(config);
    const fallback = measureFallback(config);
    const lastRestart = new RamFile('restart', config.dataDir);
    const { dueSeconds, nextBackoffSeconds } = planRestart(lastRestart.read() ?? '', os.uptime());
    let hasReported = false;
    // Other segments mean that someone has restored the data or set it aside.
    while (marker.read() !== null && listSegments(config) === segments) {
      const shortage = findShortage(config, fallback);
      if (
        shortage === null &&
        os.uptime() >= dueSeconds &&
        lockOwner(config.dataDir) === undefined
      ) {
        lastRestart.write(`${os.uptime()} ${nextBackoffSeconds}`);
        process.stdout.write('The disk has free space again.\n');
        return ExitCode.ok;
      }
      if (!hasReported)
        process.stdout.write(`Waiting: ${shortage?.text ?? 'the server ran only a moment ago'}.\n`);
      hasReported = true;
      await sleep(shortage?.isHidden ? HIDDEN_POLL_MS : POLL_MS);
    }
    process.stdout.write('The server is not waiting for free space.\n');
    return ExitCode.journalIo;
  });
}

/**
 * Restarts become rarer while the disk keeps filling up, for example because a snapshot needs more
 * than expected. `last` has the uptime of the last restart, and the backoff that began then.
 */
export function planRestart(last: string, nowSeconds: number) {
  const [atSeconds = 0, backoffSeconds = 0] = last.split(' ').map(Number);
  const isRecent = backoffSeconds > 0 && nowSeconds - atSeconds < STABLE_SECONDS;
  if (!isRecent) return { dueSeconds: 0, nextBackoffSeconds: FIRST_BACKOFF_SECONDS };
  const nextBackoffSeconds = Math.min(2 * backoffSeconds, BACKOFF_SECONDS_MAX);
  return { dueSeconds: atSeconds + backoffSeconds, nextBackoffSeconds };
}

function listSegments(config: PeerConfig): string {
  return listOrEmpty(journalDirectoryOf(config))
    .filter((name) => segmentSeq(name) !== null)
    .join();
}
