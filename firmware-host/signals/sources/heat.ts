/** The processor temperature: that of the thermal zone that is nearest to its critical trip. */
import path from 'node:path';
import type { Trip, Trips } from '../heat-limits.ts';
import { type Device, listDevices, listDirectory, readNumber, readText } from '../kernel-files.ts';
import { known, type SignalSource, type Unsupported, unknown, unsupported } from './source.ts';

export interface HeatSource extends SignalSource {
  /** The trip points that apply until the first reading. */
  readonly trips: Trips;
}

export interface HeatOptions {
  /** Also consider the zones of a PC. */
  readonly includesPc?: boolean;
  /** Receives the trip points that apply to each reading, just before it. */
  readonly onTrips?: (trips: Trips) => void;
}

interface Zone {
  readonly directory: string;
  readonly isEnabled: boolean;
  readonly trips: Trips;
}

const PROCESSOR = /cpu|soc|core|package|cluster/i;
/** In order of preference, because many PCs report a constant for `acpitz`. */
const PC_ZONES = [/^x86_pkg_temp$/, /^acpitz$/];
/** Drivers mark an unused trip or a failed reading with values such as 0, -274 and 255. */
const TRIP_CELSIUS = { min: 50, max: 150 };
const READING_CELSIUS = { min: -60, max: 200 };

export async function findHeat(
  root: string,
  { includesPc = false, onTrips }: HeatOptions = {},
): Promise<HeatSource | Unsupported> {
  const devices = await listDevices(path.join(root, 'sys/class/thermal'), 'type');
  const matches = [PROCESSOR, ...(includesPc ? PC_ZONES : [])]
    .map((pattern) => devices.filter(({ kind }) => pattern.test(kind)))
    .find((it) => it.length > 0);
  const found: Zone[] = [];
  for (const device of matches ?? []) found.push(await readZone(device));
  const zones = selectZones(found);
  if (zones[0] === undefined) {
    const isPc = devices.some(({ kind }) => PC_ZONES.some((pattern) => pattern.test(kind)));
    if (isPc) return unsupported("a PC's temperature is read only with picket.fault.policy=act");
    return unsupported('the kernel does not report a processor temperature');
  }
  return {
    intervalMs: 2000,
    trips: zones[0].trips,
    read: async () => {
      let nearest: { celsius: number; margin: number; trips: Trips } | undefined;
      for (const { directory, trips } of zones) {
        const celsius = await readCelsius(path.join(directory, 'temp'), READING_CELSIUS);
        if (celsius === null) continue;
        const margin = (trips.critical?.celsius ?? 0) - celsius;
        if (nearest === undefined || margin < nearest.margin) nearest = { celsius, margin, trips };
      }
      if (nearest === undefined) return unknown();
      onTrips?.(nearest.trips);
      return known(nearest.celsius, `${Math.round(nearest.celsius)} °C`);
    },
  };
}

/**
 * Prefers the zones that the kernel acts on. Others still serve if there are no better ones: fan
 * scripts disable a board's only zone. Zones with the same critical trip share their highest
 * passive trip, because an RK3588's package zone has none, and throttling its cores cools it too.
 */
function selectZones(all: readonly Zone[]): Zone[] {
  const withCritical = prefer(all, ({ trips }) => trips.critical !== undefined);
  const zones = prefer(withCritical, ({ isEnabled }) => isEnabled);
  return zones.map((zone) => {
    const alike = zones.filter((it) => it.trips.critical?.celsius === zone.trips.critical?.celsius);
    const passive = hottest(alike.flatMap(({ trips }) => trips.passive ?? []));
    return { ...zone, trips: { ...zone.trips, passive } };
  });
}

/** Ignores `active` trips, which start fans, and `hot` ones, which have no fixed meaning. */
async function readZone({ directory, kind: zone }: Device): Promise<Zone> {
  const passives: Trip[] = [];
  let critical: Trip | undefined;
  for (const name of await listDirectory(directory)) {
    if (!/^trip_point_\d+_type$/.test(name)) continue;
    const file = path.join(directory, name);
    const type = await readText(file);
    if (type !== 'passive' && type !== 'critical') continue;
    const celsius = await readCelsius(file.replace(/type$/, 'temp'), TRIP_CELSIUS);
    if (celsius === null) continue;
    if (type === 'passive') passives.push({ zone, celsius });
    else if (celsius < (critical?.celsius ?? Infinity)) critical = { zone, celsius };
  }
  const passive = hottest(passives.filter((it) => it.celsius < (critical?.celsius ?? Infinity)));
  const isEnabled = (await readText(path.join(directory, 'mode'))) !== 'disabled';
  return { directory, isEnabled, trips: { passive, critical } };
}

/** Resolves to null unless the file holds a plausible temperature. */
async function readCelsius(
  file: string,
  { min, max }: typeof TRIP_CELSIUS,
): Promise<number | null> {
  const celsius = ((await readNumber(file)) ?? Number.NaN) / 1000;
  return celsius >= min && celsius <= max ? celsius : null;
}

function hottest(trips: readonly Trip[]): Trip | undefined {
  return trips.toSorted((a, b) => b.celsius - a.celsius)[0];
}

function prefer(zones: readonly Zone[], isBetter: (zone: Zone) => boolean): readonly Zone[] {
  return zones.some(isBetter) ? zones.filter(isBetter) : zones;
}
