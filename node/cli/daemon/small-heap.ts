/**
 * Keeps a peer's heap small. The tree lies outside the heap, and most of what a request allocates
 * soon becomes garbage. By default, the engine lets 32 MiB of garbage gather before it collects,
 * and lets the rest of the heap grow fourfold. But with room for only a megabyte, each collection
 * copies the objects still in use, which costs a loaded peer a tenth of its processor time. So the
 * heap gets more room while there is load.
 */
import process from 'node:process';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** Both halves of the young generation. The engine shrinks it by itself when a peer is idle. */
const YOUNG_BYTES = 8 * 1024 * 1024;
/** The interval of the pause monitor, too. */
const LOOK_MS = 500;

/**
 * Call this when the peer's modules are loaded. If it came later, the heap would keep the size that
 * it reaches in a recovery. If it came earlier, the changed flags would make the engine reject the
 * compiled form of Node's own modules, and loading those would take four times as long.
 */
export function keepHeapSmall(): void {
  // Loaded now, because the first port that listens would load it later.
  process.getBuiltinModule('node:cluster');
  // The old generation is collected when it is twice what the last collection left.
  setFlagsFromString('--heap-growing-percent=100');
  // Waking other threads for a young generation of a few megabytes costs more than it saves.
  setFlagsFromString('--no-parallel-scavenge');
  let factor = growYoung(1);
  setInterval(() => {
    const wanted = youngBytes() < YOUNG_BYTES ? 2 : 1;
    if (wanted !== factor) factor = growYoung(wanted);
  }, LOOK_MS).unref();
}

/** The young generation grows by this factor when as much as it holds has survived it. */
function growYoung(factor: number): number {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`);
  return factor;
}

function youngBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young?.space_size ?? YOUNG_BYTES;
}
