/**
 * Whether the firmware throttles the processor because of heat or undervoltage. The soft limit of a
 * Raspberry Pi 3+ at 60 °C is normal and does not count.
 */
import type { BoardModel } from '../board-model.ts';
import { known, type SourceLookup, unsupported } from './source.ts';
import { createVcgencmd, NO_RESPONSE, type RunProgram, VCGENCMD_INTERVAL_MS } from './vcgencmd.ts';

/** Do not add an argument: it would clear firmware flags that other programs also read. */
const ARGS = ['get_throttled'];
/** The frequency is currently capped, or the processor is currently throttled. */
const THROTTLED = 0x2 | 0x4;

export function findThrottling(model: BoardModel, run: RunProgram | undefined): SourceLookup {
  if (!model.isKnown) return unsupported('this is not a known Raspberry Pi model');
  const query = createVcgencmd(run);
  if (typeof query !== 'function') return query;
  return {
    intervalMs: VCGENCMD_INTERVAL_MS,
    read: async () => {
      const output = await query(...ARGS);
      if (typeof output !== 'string') return output;
      // For example `throttled=0x50005`.
      const [, flags] = /^throttled=(0x[\da-f]+)\s*$/i.exec(output) ?? [];
      if (flags === undefined) return NO_RESPONSE;
      return (Number(flags) & THROTTLED) === 0 ? known(0, 'full speed') : known(1, 'throttled');
    },
  };
}
