/** Picket's own keys: journal, memory limits, heartbeats and timeouts. */

import type { FlashConfig } from '../../../../firmware-host/signals/flash-wear.ts';
import { LIMITS } from '../../../core/limits.ts';
import { bufferBytes, defaultTreeBytes, usableBytes } from '../../../core/memory-budget.ts';
import { MISSED_HEARTBEATS_MAX } from '../../../core/zab/heartbeats.ts';
import type { HeartbeatConfig, JournalConfig, PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

export const SEGMENT_BYTES_MIN = 65_536;
/** Recovery holds entire segments in memory, and must fit on a 1 GB board. */
export const SEGMENT_BYTES_MAX = 64 * 1024 * 1024;
export const SEGMENT_BYTES_DEFAULT = 4_194_304;
const TREE_BYTES_MIN = 1_048_576;
/** Segments are written in whole disk blocks. */
const BLOCK_BYTES = 4096;

export function readJournalConfig(settings: Settings): JournalConfig {
  const segmentBytes = readSegmentBytes(settings);
  const isPacked = settings.boolean('picket.journal.packing', false);
  const interval = { fallback: 0, min: 0, max: 1000 };
  const key = 'picket.journal.flushIntervalMs';
  const flushIntervalMs = settings.integer(key, interval, 'milliseconds');
  return { segmentBytes, isPacked, flushIntervalMs };
}

function readSegmentBytes(settings: Settings): number {
  const key = 'picket.journal.segmentBytes';
  const range = { fallback: SEGMENT_BYTES_DEFAULT, min: SEGMENT_BYTES_MIN, max: SEGMENT_BYTES_MAX };
  const bytes = settings.integer(key, range, `a multiple of ${BLOCK_BYTES}`);
  if (bytes % BLOCK_BYTES === 0) return bytes;
  settings.problem(key, `must be a multiple of ${BLOCK_BYTES}, the disk block size`);
  return SEGMENT_BYTES_DEFAULT;
}

/** The memory limits for the tree and for watches. The defaults depend on available memory. */
export function readMemoryLimits(
  settings: Settings,
  memoryBytes: number,
): Pick<PeerConfig, 'memoryBytes' | 'treeBytesMax' | 'watchBytesMax'> {
  const read = (key: string, fallback: number, min: number, safeBytes: number): number => {
    const bytes = settings.integer(key, { fallback, min, max: Number.MAX_SAFE_INTEGER }, 'bytes');
    if (bytes > safeBytes) {
      const problem = `exceeds the ${safeBytes} bytes that this machine's memory allows`;
      const message = `${problem}, so the server may run out of memory; lower or remove it`;
      settings.warn(key, message, { code: 'exceeds-memory' });
    }
    return bytes;
  };
  // The default is also the most that fits twice, as it must while the leader's tree is copied.
  const treeBytes = defaultTreeBytes(memoryBytes);
  const watchBytes = bufferBytes(LIMITS.watchBytesMax, memoryBytes);
  return {
    memoryBytes,
    treeBytesMax: read('picket.tree.bytesMax', treeBytes, TREE_BYTES_MIN, treeBytes),
    watchBytesMax: read('picket.watches.bytesMax', watchBytes, 65_536, usableBytes(memoryBytes)),
  };
}

export function readHeartbeats(settings: Settings): HeartbeatConfig {
  const ms = { min: 0, max: 60_000 };
  const key = 'picket.heartbeat.intervalMs';
  const limitKey = 'picket.heartbeat.limitMs';
  const limitMs = settings.integer(limitKey, { ...ms, min: 1, fallback: 600 }, 'milliseconds');
  // Heartbeats are most of an idle server's work, so send no more than the timeout needs.
  const fallback = Math.max(100, Math.min(150, Math.floor(limitMs / MISSED_HEARTBEATS_MAX)));
  const intervalMs = settings.integer(key, { ...ms, fallback }, 'milliseconds (0 for none)');
  const isAdaptive = intervalMs > 0 && settings.text(limitKey) === undefined;
  if (!isAdaptive && limitMs < 3 * intervalMs) {
    settings.problem(limitKey, `must be at least three heartbeats, ${3 * intervalMs} ms`);
  }
  const stallKey = 'picket.leader.stallLimitMs';
  const stall = { ...ms, fallback: 2000 };
  const stallLimitMs = settings.integer(stallKey, stall, 'milliseconds (0 for no limit)');
  return { intervalMs, limitMs, isAdaptive, stallLimitMs };
}

/** How long client connections stay open without a leader. */
export function readElectionPause(settings: Settings): number {
  const key = 'picket.clients.electionPatienceMs';
  const range = { fallback: 3000, min: 0, max: 60_000 };
  return settings.integer(key, range, 'milliseconds (0 to close connections immediately)');
}

export function readFlash(settings: Settings): FlashConfig {
  const optional = (key: string, min: number): number | undefined => {
    if (settings.text(key) === undefined) return undefined;
    return settings.decimal(key, { fallback: min, min, max: 1e6 });
  };
  return {
    ratedTerabytes: optional('picket.flash.ratedTerabytes', 0.001),
    dailyBudgetMb: optional('picket.flash.dailyBudgetMb', 0),
  };
}
