/**
 * Keeps the server's heap small. The tree is stored off-heap, and most per-request allocations are
 * short-lived. By default, V8 lets 32 MiB of garbage accumulate before it collects, and lets the
 * old generation grow fourfold. The young generation is still allowed to grow under load: if it
 * stayed at 1 MB, copying the live objects at each collection would cost a busy server a tenth of
 * its CPU time.
 */

import process from 'node:process';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { systemTimers } from '../../../common/system/system-clock.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import { HeapGrowth } from './heap-growth.ts';

/** Target size of both semi-spaces together. V8 shrinks them when the server is idle. */
const YOUNG_BYTES = 8 * 1024 * 1024;
/** Same interval as the pause monitor, whose wake-ups it shares. */
const POLL_MS = 500;
/**
 * Those of Node.js 20 to 26. V8 does not promise that a flag may change after its start, so
 * any other version keeps its defaults.
 */
const TESTED_V8_VERSIONS = ['11.3.', '12.4.', '13.6.', '14.6.'];

/**
 * Call this right after the server's modules are loaded. Any later, and the heap would keep the
 * size that it reaches during recovery. Any earlier, and the changed flags would make V8 reject the
 * code cache of Node's built-in modules, which would then take four times as long to load.
 */
export function keepHeapSmall(
  snapshotBytes = 0,
  largeBytes = (): number => 0,
  timers: Pick<Timers, 'after'> = systemTimers,
): Cancel {
  if (!isTestedV8()) return () => undefined;
  // Preload node:cluster, which the first `listen` would otherwise load after the flags change.
  process.getBuiltinModule('node:cluster');
  const growth = new HeapGrowth((percent) =>
    setFlagsFromString(`--heap-growing-percent=${percent}`),
  );
  growth.expectLoad(snapshotBytes, process.availableMemory());
  // Otherwise dead buffers still count after a scavenge, and start a full collection.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  // Frees dead buffers at 16 MiB. Node.js 24 would wait for 64 MiB, and run full collections first.
  if (process.versions.v8.startsWith('13.'))
    setFlagsFromString('--scavenger-max-new-space-capacity-mb=8');
  // Waking other threads for a young generation of a few megabytes costs more than it saves.
  setFlagsFromString('--no-parallel-scavenge');
  // A background thread frees finished compilations only when no other is waiting. When a load
  // begins, a hundred pile up, and malloc never returns their memory. Node.js 20 lacks the flag.
  if (!process.versions.v8.startsWith('11.'))
    setFlagsFromString('--no-maglev-destroy-on-background');
  let factor = setGrowthFactor(1);
  const poll = (): void => {
    growth.update(largeBytes(), () => getHeapStatistics().used_heap_size, process.availableMemory);
    const targetFactor = readYoungGenerationBytes() < YOUNG_BYTES ? 2 : 1;
    if (targetFactor !== factor) factor = setGrowthFactor(targetFactor);
    cancel = timers.after(POLL_MS, poll, 'coarse');
  };
  let cancel = timers.after(POLL_MS, poll, 'coarse');
  return () => cancel();
}

/** For the host agent, which allocates little. Call it at the same point as `keepHeapSmall`. */
export function keepHeapMinimal(): void {
  if (!isTestedV8()) return;
  process.getBuiltinModule('node:cluster');
  // Also makes V8 collect the garbage of the startup within seconds.
  setFlagsFromString('--optimize-for-size');
  setFlagsFromString('--no-parallel-scavenge');
  setGrowthFactor(1);
}

export function isTestedV8(): boolean {
  return TESTED_V8_VERSIONS.some((prefix) => process.versions.v8.startsWith(prefix));
}

/** V8 grows the young generation by this factor once the surviving bytes exceed its capacity. */
function setGrowthFactor(factor: number): number {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`);
  return factor;
}

function readYoungGenerationBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young?.space_size ?? YOUNG_BYTES;
}
