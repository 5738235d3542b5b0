/** The processor temperature, and the temperature at which the kernel shuts the board down. */
import path from 'node:path';
import { listDevices, readNumber, readText } from '../kernel-files.ts';
import { known, type SignalSource, type Unsupported, unknown, unsupported } from './source.ts';

export interface HeatSource extends SignalSource {
  /** The critical trip point; null where the board has none. */
  readonly criticalCelsius: number | null;
}

export async function findHeat(root: string): Promise<HeatSource | Unsupported> {
  const zones = await listDevices(path.join(root, 'sys/class/thermal'), 'type');
  const zone =
    zones.find(({ kind }) => kind === 'cpu-thermal') ??
    zones.find(({ kind }) => /cpu|soc/i.test(kind));
  if (zone === undefined) return unsupported('the kernel does not report a processor temperature');
  const temperature = path.join(zone.directory, 'temp');
  return {
    intervalMs: 2000,
    criticalCelsius: await readCriticalTrip(zone.directory),
    read: async () => {
      const millidegrees = await readNumber(temperature);
      if (millidegrees === null) return unknown();
      const celsius = millidegrees / 1000;
      return known(celsius, `${Math.round(celsius)} °C`);
    },
  };
}

/** Finds the `critical` trip point. The others only start fans or throttle the processor. */
async function readCriticalTrip(zone: string): Promise<number | null> {
  for (let index = 0; ; index += 1) {
    const trip = path.join(zone, `trip_point_${index}`);
    const kind = await readText(`${trip}_type`);
    if (kind === null) return null;
    const millidegrees = kind === 'critical' ? await readNumber(`${trip}_temp`) : null;
    // The kernel also ignores trip points that are not positive.
    if (millidegrees !== null && millidegrees > 0) return millidegrees / 1000;
  }
}
