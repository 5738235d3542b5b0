/** The remaining UPS charge in percent. The `mains` signal reports whether it is discharging. */
import path from 'node:path';
import { readNumber } from '../kernel-files.ts';
import { findPowerSupplies, NO_UPS } from './power-supplies.ts';
import { known, type SourceLookup, unknown } from './source.ts';

export async function findBattery(root: string): Promise<SourceLookup> {
  const { battery } = await findPowerSupplies(root);
  if (battery === undefined) return NO_UPS;
  const capacity = path.join(battery, 'capacity');
  return {
    intervalMs: 2000,
    read: async () => {
      const percent = await readNumber(capacity);
      return percent === null ? unknown() : known(percent, `${percent} %`);
    },
  };
}
