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
/** Power chips (`pm8150`, `pf53soc`), batteries, network chips, disks and the enclosure. */
const OTHER_PART = /^p[mf][a-z]*\d|pmic|batt|charg|phy|wi-?fi|nvme|board|skin|area/i;
/** A zone that shuts the board down at less than this is not on the processor's chip. */
const CHIP_CRITICAL_CELSIUS_MIN = 85;
/** The types of the cooling devices that lower the clock frequency or inject idle time. */
const PROCESSOR_COOLER = /cpufreq|idle/;
/** In order of preference, because many PCs report a constant for `acpitz`. */
const PC_ZONES = [/^x86_pkg_temp$/, /^acpitz$/];
/** Drivers mark an unused trip or a failed reading with values such as 0, -274 and 255. */
const TRIP_CELSIUS = { min: 50, max: 150 };
const READING_CELSIUS = { min: -60, max: 200 };

export async function findHeat(
  root: string,
  { includesPc = false, onTrips }: HeatOptions = {},
): Promise<HeatSource | Unsupported> {
  const all = await listDevices(path.join(root, 'sys/class/thermal'), 'type');
  // The same directory lists cooling devices, with types such as `cpufreq-cpu0`.
  const devices = all.filter(({ directory }) => /thermal_zone\d+$/.test(directory));
  const isPc = devices.some(({ kind }) => PC_ZONES.some((pattern) => pattern.test(kind)));
  const candidates = devices.filter(({ kind }) => !OTHER_PART.test(kind));
  const named = [PROCESSOR, ...(includesPc ? PC_ZONES : [])]
    .map((pattern) => candidates.filter(({ kind }) => pattern.test(kind)))
    .find((it) => it.length > 0);
  const found: Zone[] = [];
  for (const device of named ?? []) found.push(await readZone(device));
  if (!isPc && !found.some(({ trips }) => trips.critical !== undefined)) {
    // Vendors name the sensors on the processor's chip freely: `main0`, `sensor1`, `a55`, `apu`.
    for (const device of candidates.filter((it) => !named?.includes(it))) {
      const zone = await readZone(device);
      if ((zone.trips.critical?.celsius ?? 0) >= CHIP_CRITICAL_CELSIUS_MIN) found.push(zone);
    }
  }
  const zones = selectZones(found);
  if (zones[0] === undefined) {
    if (isPc) return unsupported("a PC's temperature is read only with picket.fault.policy=act");
    if (devices.length === 0) return unsupported('the kernel has no thermal zone');
    const kinds = [...new Set(devices.map(({ kind }) => kind))].join(', ');
    return unsupported(`no thermal zone is recognized as the processor's: ${kinds}`);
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
 * scripts disable a board's only zone. A zone shares the throttling of those with the same critical
 * trip or none, because throttling the cores cools the whole chip: an RK3588's package zone has no
 * passive trip, and an Armada 8040's cores have no critical one.
 */
function selectZones(all: readonly Zone[]): Zone[] {
  const withCritical = prefer(all, ({ trips }) => trips.critical !== undefined);
  const zones = prefer(withCritical, ({ isEnabled }) => isEnabled);
  const withoutCritical = all.filter(({ trips }) => trips.critical === undefined);
  return zones.map((zone) => {
    const { critical } = zone.trips;
    const alike = zones.filter(({ trips }) => trips.critical?.celsius === critical?.celsius);
    const shared = (kind: keyof Trips): Trip | undefined => {
      const trips = [...alike, ...withoutCritical].flatMap((it) => it.trips[kind] ?? []);
      return hottestBelow(critical, trips);
    };
    const trips = { critical, passive: shared('passive'), throttling: shared('throttling') };
    return { ...zone, trips };
  });
}

/** An `active` or `hot` trip counts only if it slows the processor: most start a fan or nothing. */
async function readZone({ directory, kind: zone }: Device): Promise<Zone> {
  const read = (name: string) => readText(path.join(directory, name));
  const names = await listDirectory(directory);
  const throttlingIds = new Set<string | null>();
  for (const name of names.filter((it) => /^cdev\d+$/.test(it))) {
    if (PROCESSOR_COOLER.test((await read(`${name}/type`)) ?? ''))
      throttlingIds.add(await read(`${name}_trip_point`));
  }
  const passives: Trip[] = [];
  const throttlings: Trip[] = [];
  let critical: Trip | undefined;
  for (const name of names) {
    const id = /^trip_point_(\d+)_type$/.exec(name)?.[1];
    if (id === undefined) continue;
    const type = await read(name);
    if (type !== 'passive' && type !== 'critical' && !throttlingIds.has(id)) continue;
    const celsius = await readCelsius(path.join(directory, `trip_point_${id}_temp`), TRIP_CELSIUS);
    if (celsius === null) continue;
    if (type !== 'critical') (type === 'passive' ? passives : throttlings).push({ zone, celsius });
    else if (celsius < (critical?.celsius ?? Infinity)) critical = { zone, celsius };
  }
  const [passive, throttling] = [passives, throttlings].map((it) => hottestBelow(critical, it));
  const isEnabled = (await read('mode')) !== 'disabled';
  return { directory, isEnabled, trips: { passive, throttling, critical } };
}

/** Resolves to null unless the file holds a plausible temperature. */
async function readCelsius(
  file: string,
  { min, max }: typeof TRIP_CELSIUS,
): Promise<number | null> {
  const celsius = ((await readNumber(file)) ?? Number.NaN) / 1000;
  return celsius >= min && celsius <= max ? celsius : null;
}

function hottestBelow(critical: Trip | undefined, trips: readonly Trip[]): Trip | undefined {
  const below = trips.filter(({ celsius }) => celsius < (critical?.celsius ?? Infinity));
  return below.sort((a, b) => b.celsius - a.celsius)[0];
}

function prefer(zones: readonly Zone[], isBetter: (zone: Zone) => boolean): readonly Zone[] {
  return zones.some(isBetter) ? zones.filter(isBetter) : zones;
}
