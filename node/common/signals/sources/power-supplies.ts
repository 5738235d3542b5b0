/** Finds the kernel's power supply devices: UPS batteries, chargers and PoE. */
import fs from 'node:fs';
import path from 'node:path';
import { listDevices, readText } from '../kernel-files.ts';
import { unsupported } from './source.ts';

export const NO_UPS = unsupported(
  'the kernel reports no UPS: a host agent can read one with picket.ups',
);

export interface PowerSupplies {
  /** The battery that powers the board during a mains outage. */
  readonly battery: string | undefined;
  /** Supplies that power the board or charge the battery. */
  readonly chargers: readonly string[];
}

/** Resolves to sysfs directories with files such as `online` and `capacity`. */
export async function findPowerSupplies(root: string): Promise<PowerSupplies> {
  const batteries: string[] = [];
  const chargers: string[] = [];
  const parent = powerSupplyDirectory(root);
  for (const { directory, kind } of isEmpty(parent) ? [] : await listDevices(parent, 'type')) {
    // Skip the batteries of peripherals such as keyboards and mice.
    if ((await readText(path.join(directory, 'scope'))) === 'Device') continue;
    if (kind === 'Battery' || kind === 'UPS') batteries.push(directory);
    else chargers.push(directory);
  }
  return { battery: batteries[0], chargers };
}

/** Most boards have no supply and search every few seconds, so this avoids the thread pool. */
function isEmpty(directory: string): boolean {
  try {
    return !fs.existsSync(directory) || fs.readdirSync(directory).length === 0;
  } catch {
    return true;
  }
}

export function powerSupplyDirectory(root: string): string {
  return path.join(root, 'sys/class/power_supply');
}
