/** Whether the UPS has mains power (1) or runs on battery (0). */
import path from 'node:path';
import { listDirectory, readText } from '../kernel-files.ts';
import { findPowerSupplies, NO_UPS } from './power-supplies.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

/** Maps the battery's status to whether mains power is present. `Unknown` has no entry. */
const HAS_MAINS: Readonly<Record<string, boolean>> = {
  Charging: true,
  Full: true,
  'Not charging': true,
  Discharging: false,
};

export async function findMains(root: string): Promise<SourceLookup> {
  const { battery, chargers } = await findPowerSupplies(root);
  if (battery === undefined) return NO_UPS;
  const status = path.join(battery, 'status');
  if (chargers.length === 0 && !(await listDirectory(battery)).includes('status')) {
    return unsupported('the UPS does not report whether it runs on battery');
  }
  return {
    intervalMs: 2000,
    read: async () => {
      const hasMains = HAS_MAINS[(await readText(status)) ?? ''] ?? (await isAnyOnline(chargers));
      if (hasMains === null) return unknown();
      return hasMains ? known(1, 'present') : known(0, 'lost');
    },
  };
}

/** Resolves to null if no charger is online and one of them is unreadable. */
async function isAnyOnline(chargers: readonly string[]): Promise<boolean | null> {
  let isKnown = chargers.length > 0;
  for (const charger of chargers) {
    const online = await readText(path.join(charger, 'online'));
    if (online === '1') return true;
    if (online !== '0') isKnown = false;
  }
  return isKnown ? false : null;
}
