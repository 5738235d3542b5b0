/**
 * The thermal zones that Linux registers for a device tree (drivers/thermal/thermal_of.c), and
 * their files in sysfs (thermal_sysfs.c). It assumes that every enabled device has a driver.
 */
import type { TreeNode } from './flat-tree.ts';

export interface KernelTrip {
  readonly type: string;
  readonly celsius: number;
  /** The cooling devices that are bound to this trip. */
  readonly coolers: readonly TreeNode[];
}

export interface KernelZone {
  readonly type: string;
  readonly sensor: TreeNode;
  readonly trips: readonly KernelTrip[];
}

/** `THERMAL_NAME_LENGTH`, without the final zero. */
const TYPE_LENGTH_MAX = 19;
const COOLER_TYPES = ['cpufreq-cpu0', 'idle-cpu0', 'pwm-fan'] as const;

export function zonesOf(root: TreeNode): KernelZone[] {
  const nodes = [...root.descendants()];
  const byHandle = new Map(nodes.map((it) => [it.cells('phandle')[0], it]));
  /** The enabled nodes in a list of handles, each of which is followed by its arguments. */
  const targetsOf = (cells: number[], countProperty: string): TreeNode[] => {
    const target = cells.length === 0 ? undefined : byHandle.get(cells[0]);
    if (target === undefined) return [];
    const rest = targetsOf(cells.slice(1 + (target.cells(countProperty)[0] ?? 0)), countProperty);
    return target.isAvailable ? [target, ...rest] : rest;
  };
  const zones = nodes.find(({ name }) => name === 'thermal-zones')?.children ?? [];
  return zones.flatMap((zone) => {
    const [sensor] = targetsOf(zone.cells('thermal-sensors'), '#thermal-sensor-cells');
    if (sensor === undefined || !zone.isAvailable) return [];
    const maps = zone.child('cooling-maps')?.children ?? [];
    const trips = (zone.child('trips')?.children ?? []).map((trip) => ({
      type: trip.strings('type')[0]?.toLowerCase() ?? '',
      celsius: (trip.cells('temperature')[0] ?? 0) / 1000,
      coolers: maps
        .filter((map) => byHandle.get(map.cells('trip')[0] ?? 0) === trip)
        .flatMap((map) => targetsOf(map.cells('cooling-device'), '#cooling-cells')),
    }));
    return { type: zone.name.replace(/@.*/, '').slice(0, TYPE_LENGTH_MAX), sensor, trips };
  });
}

/** The files below `/sys`, for `BoardTree.putAll`. */
export function sysfsOf(root: TreeNode, zones: readonly KernelZone[]): Record<string, string> {
  const files: Record<string, string> = {};
  for (const name of ['model', 'compatible', 'chassis-type']) {
    const value = root.properties.get(name)?.toString();
    if (value !== undefined) files[`sys/firmware/devicetree/base/${name}`] = value;
  }
  for (const [number, { type, trips }] of zones.entries()) {
    const zone = `sys/class/thermal/thermal_zone${number}`;
    Object.assign(files, { [`${zone}/type`]: type, [`${zone}/mode`]: 'enabled' });
    let binding = 0;
    for (const [index, { type, celsius, coolers }] of trips.entries()) {
      files[`${zone}/trip_point_${index}_type`] = type;
      files[`${zone}/trip_point_${index}_temp`] = `${Math.round(celsius * 1000)}`;
      for (const [id, kind] of COOLER_TYPES.entries()) {
        if (!coolers.some((it) => coolerType(it) === kind)) continue;
        const device = `sys/class/thermal/cooling_device${id}`;
        files[`${device}/type`] = kind;
        files[`${zone}/cdev${binding} -> ${device}`] = '';
        files[`${zone}/cdev${binding++}_trip_point`] = `${index}`;
      }
    }
  }
  return files;
}

export function throttlesCpu({ coolers }: KernelTrip): boolean {
  return coolers.some((it) => coolerType(it) !== 'pwm-fan');
}

/** Every cooling device that does not slow the processor is shown as a fan. */
function coolerType(node: TreeNode): (typeof COOLER_TYPES)[number] {
  if (node.name === 'thermal-idle') return 'idle-cpu0';
  return node.strings('device_type')[0] === 'cpu' ? 'cpufreq-cpu0' : 'pwm-fan';
}
