/** Measures how long the journal's disk takes to flush one block, with a few small writes. */
import fs from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { statOf } from '../../../common/formats/optional-files.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { errorCode } from '../../../core/system-error.ts';
import { lacksInodes } from '../../../storage/log/file-system.ts';
import { journalDirectoryOf } from '../../../storage/log/layout.ts';

export type FlushResult =
  | { readonly count: number; readonly medianMs: number; readonly maxMs: number }
  | { readonly skipped: string }
  /** The system's error code, or `timeout`. */
  | { readonly error: string };

const BLOCK_BYTES = 4096;
const FLUSHES_MAX = 8;
/** Time limit for the test flushes, because they delay the server's own flushes on a slow disk. */
const BUDGET_MS = 300;
const TIMEOUT_MS = 10_000;
const SLOW_MEDIAN_MS = 100;
const SLOW_REMEDY =
  'every write waits for such a flush. Look for other programs that write to this disk, and ' +
  'consider a new card or an SSD';

export async function testFlushes(config: PeerConfig): Promise<FlushResult> {
  const directory = [journalDirectoryOf(config), config.dataLogDir].find((it) => statOf(it));
  if (directory === undefined) return { skipped: 'the data directory does not exist' };
  // The leading dot makes a server that starts during the test ignore this file.
  const file = path.join(directory, `.doctor-${process.pid}`);
  return await Promise.race([
    measure(file).catch((error: unknown) => ({ error: errorCode(error) })),
    delay(TIMEOUT_MS, { error: 'timeout' }, { ref: false }),
  ]);
}

export function* flushFindings(result: FlushResult, config: PeerConfig): Findings {
  const disk = `the disk of ${config.dataLogDir}`;
  if ('error' in result) {
    if (result.error === 'timeout') {
      const text = `${disk} has not completed a flush within ${TIMEOUT_MS / 1000} s`;
      yield finding('error', 'disk-failed', text, 'look for disk errors in dmesg');
    } else if (result.error === 'ENOSPC' && lacksInodes(config.dataLogDir)) {
      const text = `${disk} is full: a test write found no free inodes`;
      yield finding('error', 'disk-full', text, 'delete many small files there (see df -i)');
    } else if (['ENOSPC', 'EDQUOT'].includes(result.error)) {
      const text = `${disk} is full: a test write failed with ${result.error}`;
      yield finding('error', 'disk-full', text, 'free up space, or raise the quota');
    } else {
      const text = `a test write to ${disk} failed with ${result.error}`;
      yield finding('error', 'disk-failed', text, 'look for disk errors in dmesg');
    }
  } else if ('medianMs' in result && result.medianMs >= SLOW_MEDIAN_MS) {
    const severity = result.medianMs >= config.fsyncWarningMs ? 'error' : 'warning';
    const text = `${disk} is slow: a flush takes ${Math.round(result.medianMs)} ms`;
    yield finding(severity, 'slow-disk', text, SLOW_REMEDY);
  }
}

async function measure(file: string): Promise<FlushResult> {
  const handle = await fs.open(file, 'wx', 0o600);
  try {
    // Unlinked at once, so that an interrupted test leaves nothing behind.
    await fs.unlink(file);
    const flush = async (fill: number): Promise<number> => {
      const startMs = performance.now();
      await handle.write(Buffer.alloc(BLOCK_BYTES, fill), 0, BLOCK_BYTES, 0);
      await handle.datasync();
      return Math.round(10 * (performance.now() - startMs)) / 10;
    };
    // Do not count the first flush: it also allocates the block, whereas the journal preallocates.
    await flush(0);
    const endMs = performance.now() + BUDGET_MS;
    const times: number[] = [];
    do times.push(await flush(times.length + 1));
    while (times.length < FLUSHES_MAX && performance.now() < endMs);
    times.sort((a, b) => a - b);
    const medianMs = times[(times.length - 1) >> 1] ?? 0;
    return { count: times.length, medianMs, maxMs: times.at(-1) ?? 0 };
  } finally {
    await handle.close();
  }
}
