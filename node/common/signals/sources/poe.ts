/**
 * Whether a PoE+ HAT powers the board (1) or not (0). The sysfs file `health` is not used, because
 * reading it clears the HAT's fault flags.
 */
import path from 'node:path';
import { readNumber, readText } from '../kernel-files.ts';
import { powerSupplyDirectory } from './power-supplies.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

export async function findPoe(root: string): Promise<SourceLookup> {
  const hat = path.join(powerSupplyDirectory(root), 'rpi-poe');
  if ((await readText(path.join(hat, 'type'))) === null) {
    return unsupported('the kernel reports no PoE+ HAT');
  }
  const online = path.join(hat, 'online');
  return {
    intervalMs: 5000,
    read: async () => {
      const isOnline = await readNumber(online);
      if (isOnline === null) return unknown();
      return isOnline === 0 ? known(0, 'no power') : known(1, 'powers the board');
    },
  };
}
