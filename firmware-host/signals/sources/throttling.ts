/**
 * Whether the firmware throttles the processor because of heat or undervoltage. The soft limit of a
 * Raspberry Pi 3+ at 60 °C is normal and does not count.
 */
import type { BoardModel } from '../board-model.ts';
import { type Found, known, unsupported } from './source.ts';
import {
  PROGRAM_EVERY_MS,
  parseThrottled,
  type RunProgram,
  SILENT,
  vcgencmdOf,
} from './vcgencmd.ts';

/** An additional argument would clear the firmware's flags, which other programs read too. */
const QUESTION = ['get_throttled'];
/** The frequency is currently capped, or the processor is currently throttled. */
const HELD_BACK = 0x2 | 0x4;

export function findThrottling(model: BoardModel, run: RunProgram | undefined): Found {
  if (!model.isKnown) return unsupported('this is not a known Raspberry Pi model');
  const ask = vcgencmdOf(run);
  if (typeof ask !== 'function') return ask;
  return {
    everyMs: PROGRAM_EVERY_MS,
    read: async () => {
      const output = await ask(...QUESTION);
      if (typeof output !== 'string') return output;
      const word = parseThrottled(output);
      if (word === null) return SILENT;
      return (word & HELD_BACK) === 0 ? known(0, 'full speed') : known(1, 'throttled');
    },
  };
}
