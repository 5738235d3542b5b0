/**
 * Derives a board's temperature limits from the kernel's trip points. A throttled processor can
 * stay at its throttling temperature for ever, on all boards at once, so the limit at which a
 * server halts without the leader's permission is always above that temperature.
 */
import type { BoardModel } from './board-model.ts';

export interface Trip {
  /** The type of the thermal zone, such as `cpu-thermal`. */
  readonly zone: string;
  readonly celsius: number;
}

export interface Trips {
  /** The highest trip at which the kernel throttles. Lower ones may only start a governor. */
  readonly passive?: Trip | undefined;
  /** The highest trip of another type that throttles, as on Samsung's processors. */
  readonly throttling?: Trip | undefined;
  /** The temperature at which the kernel shuts the board down. */
  readonly critical?: Trip | undefined;
}

export interface ResolvedLimit {
  readonly limit: number;
  /** For display: `5 °C below the critical trip of cpu-thermal (110 °C)`. */
  readonly origin: string;
}

export interface HeatLimits {
  readonly degrade: ResolvedLimit;
  readonly askToHalt: ResolvedLimit;
  /** Absent without a critical trip. */
  readonly halt: ResolvedLimit | undefined;
}

/** For a processor without trip points. Those of PCs throttle themselves at about 100 °C. */
export const DEFAULT_HOT_CELSIUS = 95;

const PI_THROTTLES = { limit: 80, origin: "where a Raspberry Pi's firmware starts to throttle" };
const PI_HOLDS = { limit: 85, origin: "where a Raspberry Pi's firmware throttles fully" };
const WARM = { limit: PI_THROTTLES.limit, origin: 'the minimum, as on a Raspberry Pi' };
/** How far a throttled processor may overshoot. */
const OVERSHOOT_CELSIUS = 3;
const ABOVE_FIRMWARE = shift(PI_HOLDS, OVERSHOOT_CELSIUS, 'what firmware throttling may hold');

/** `configured` is `picket.fault.heat.limit`. */
export function deriveHeatLimits(
  model: BoardModel,
  trips: Trips,
  configured: ResolvedLimit | undefined,
): HeatLimits {
  const belowCritical = (celsius: number) => fromTrip(trips, 'critical', -celsius);
  const above = (kind: keyof Trips) =>
    capped(fromTrip(trips, kind, OVERSHOOT_CELSIUS), belowCritical(1));
  const [abovePassive, aboveThrottling] = [above('passive'), above('throttling')];
  // Without a passive trip, this may be a Raspberry Pi in a container that hides its model.
  const mayBePi =
    abovePassive === undefined && (trips.critical?.celsius ?? 0) > ABOVE_FIRMWARE.limit;
  const floor = model.isPi || mayBePi ? ABOVE_FIRMWARE : abovePassive;
  const [nearCritical, nearerCritical] = [belowCritical(10), belowCritical(5)];
  const halt = nearerCritical && highest(nearerCritical, floor, aboveThrottling);
  const aboveConfigured = configured && shift(configured, 5, configured.origin);
  if (model.isPi)
    return { degrade: configured ?? PI_THROTTLES, askToHalt: aboveConfigured ?? PI_HOLDS, halt };
  const fallback = { limit: DEFAULT_HOT_CELSIUS, origin: 'the default without trip points' };
  // Many device trees have low passive trips, which throttle nothing or are reached in normal use.
  const minimum = capped(WARM, nearCritical);
  const degrade = configured ?? highest(abovePassive ?? belowCritical(25) ?? fallback, minimum);
  // A configured limit may be meant for the Pis in the same ensemble, so it lowers no halt.
  const askToHalt =
    nearCritical === undefined
      ? highest(shift(degrade, 5, 'the first limit'), aboveThrottling)
      : highest(nearCritical, abovePassive, aboveThrottling, aboveConfigured);
  return { degrade, askToHalt, halt };
}

function fromTrip(trips: Trips, kind: keyof Trips, offset: number): ResolvedLimit | undefined {
  const trip = trips[kind];
  return trip && shift({ limit: trip.celsius }, offset, `the ${kind} trip of ${trip.zone}`);
}

function shift({ limit }: { limit: number }, offset: number, name: string): ResolvedLimit {
  const distance = `${Math.abs(offset)} °C ${offset < 0 ? 'below' : 'above'}`;
  // Round, or a fractional trip would show floating-point noise.
  const shifted = Math.round((limit + offset) * 1000) / 1000;
  return { limit: shifted, origin: `${distance} ${name} (${limit} °C)` };
}

function capped(it: ResolvedLimit | undefined, cap: typeof it): ResolvedLimit | undefined {
  return it && cap && cap.limit < it.limit ? cap : it;
}

function highest(first: ResolvedLimit, ...others: (ResolvedLimit | undefined)[]): ResolvedLimit {
  return others.reduce<ResolvedLimit>((a, b) => (b && b.limit > a.limit ? b : a), first);
}
