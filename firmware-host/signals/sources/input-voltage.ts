/** The input voltage of a Raspberry Pi 5, after its protection circuit: 4.9 V is still normal. */
import type { BoardModel } from '../board-model.ts';
import { type Found, known, unsupported } from './source.ts';
import {
  PROGRAM_EVERY_MS,
  parseInputVoltage,
  type RunProgram,
  SILENT,
  vcgencmdOf,
} from './vcgencmd.ts';

const QUESTION = ['pmic_read_adc', 'EXT5V_V'];

export function findInputVoltage(model: BoardModel, run: RunProgram | undefined): Found {
  const lack = model.isKnown ? model.lacks.get('inputVoltage') : 'this is not a Raspberry Pi 5';
  if (lack !== undefined) return unsupported(lack);
  const ask = vcgencmdOf(run);
  if (typeof ask !== 'function') return ask;
  return {
    everyMs: PROGRAM_EVERY_MS,
    read: async () => {
      const output = await ask(...QUESTION);
      if (typeof output !== 'string') return output;
      const volts = parseInputVoltage(output);
      return volts === null ? SILENT : known(volts, `${volts.toFixed(2)} V`);
    },
  };
}
