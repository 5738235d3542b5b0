/**
 * Reads a Raspberry Pi 5's input voltage. It is measured behind a protection circuit, so 4.9 V is
 * normal for a 5 V supply.
 */
import type { BoardModel } from '../board-model.ts';
import { known, type SourceLookup, unsupported } from './source.ts';
import { createVcgencmd, NO_RESPONSE, type RunProgram, VCGENCMD_INTERVAL_MS } from './vcgencmd.ts';

const ARGS = ['pmic_read_adc', 'EXT5V_V'];

export function findInputVoltage(model: BoardModel, run: RunProgram | undefined): SourceLookup {
  const missingReason = model.isKnown
    ? model.unsupportedSignals.get('inputVoltage')
    : 'this is not a Raspberry Pi 5';
  if (missingReason !== undefined) return unsupported(missingReason);
  const query = createVcgencmd(run);
  if (typeof query !== 'function') return query;
  return {
    intervalMs: VCGENCMD_INTERVAL_MS,
    read: async () => {
      const output = await query(...ARGS);
      if (typeof output !== 'string') return output;
      // For example `EXT5V_V volt(24)=5.14300000V`.
      const [, text] = /^\s*EXT5V_V volt\(\d+\)=(\d+(?:\.\d+)?)V\s*$/m.exec(output) ?? [];
      return text === undefined ? NO_RESPONSE : known(Number(text), `${Number(text).toFixed(2)} V`);
    },
  };
}
