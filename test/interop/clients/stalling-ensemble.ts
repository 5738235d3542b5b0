/** Three servers whose disks a test can stall, all at once. */
import path from 'node:path';
import { setTimeout as elapse } from 'node:timers/promises';
import { publishCardSpeed } from '../../../node/tools/lab/boards/speed/card-speed.ts';
import { withEnsemble } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const PRELOAD = path.join(import.meta.dirname, '../../helpers/storage/stalled-disk-preload.js');

/** Stalls the disks while `action` runs, and for `durationMs` after it. */
export type Stall = (durationMs: number, action: () => unknown) => Promise<void>;

export function withStallingEnsemble(
  config: readonly string[],
  body: (ensemble: Ensemble, stall: Stall) => Promise<void>,
): Promise<void> {
  const speedFile = path.join(tempDir(), 'speed');
  const stall: Stall = async (durationMs, action) => {
    publishCardSpeed(speedFile, { flushDelayMs: 0, isBusy: true });
    try {
      await action();
      await elapse(durationMs);
    } finally {
      publishCardSpeed(speedFile, undefined);
    }
  };
  const starting = PicketEnsemble.start(3, {
    config: [...STABLE_LEADER, ...config],
    nodeFlags: ['--import', PRELOAD],
    env: { SPEED_FILE: speedFile },
  });
  return withEnsemble(starting, (ensemble) => body(ensemble, stall));
}
