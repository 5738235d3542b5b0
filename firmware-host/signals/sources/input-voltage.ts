/** The input voltage of a Raspberry Pi 5, after its protection circuit: 4.9 V is still normal. */
import type { BoardModel } from '../board-model.ts';
import { known, type SourceLookup, unsupported } from './source.ts';
import { NO_RESPONSE, PROGRAM_EVERY_MS, type RunProgram, vcgencmdOf } from './vcgencmd.ts';

const ARGS = ['pmic_read_adc', 'EXT5V_V'];

export function findInputVoltage(model: BoardModel, run: RunProgram | undefined): SourceLookup {
  const lack = model.isKnown ? model.lacks.get('inputVoltage') : 'this is not a Raspberry Pi 5';
  if (lack !== undefined) return unsupported(lack);
  const query = vcgencmdOf(run);
  if (typeof query !== 'function') return query;
  return {
    everyMs: PROGRAM_EVERY_MS,
    read: async () => {
      const output = await query(...ARGS);
      if (typeof output !== 'string') return output;
      // For example `EXT5V_V volt(24)=5.14300000V`.
      const [, text] = /^\s*EXT5V_V volt\(\d+\)=(\d+(?:\.\d+)?)V\s*$/m.exec(output) ?? [];
      return text === undefined ? NO_RESPONSE : known(Number(text), `${Number(text).toFixed(2)} V`);
    },
  };
}
