/**
 * Estimates a disk's remaining life at the current write rate. Manufacturers rate SD cards in
 * terabytes written. The estimate is a best case, because it ignores the card's internal write
 * amplification, which is highest for small writes.
 */
import type { FlashDevice } from './flash-device.ts';

export interface FlashConfig {
  /** The manufacturer's endurance rating. If undefined, one is assumed for cards. */
  readonly ratedTerabytes: number | undefined;
  /** The daily write budget; 0 disables it. The default makes a card last BUDGET_YEARS. */
  readonly dailyBudgetMb: number | undefined;
}

export interface WearEstimate {
  /** Null if the device is not a card and no rating is configured. */
  readonly ratedBytes: number | null;
  readonly isRatingAssumed: boolean;
  /** Bytes known to have been written over the device's lifetime. */
  readonly writtenBytes: number;
  /** Null during the first hour of uptime, because booting writes more than normal operation. */
  readonly bytesPerDay: number | null;
  readonly daysLeft: number | null;
  /** Null without a budget. */
  readonly dailyBudgetBytes: number | null;
}

/** Consumer cards survive several hundred full rewrites. */
export const ASSUMED_REWRITES = 300;
export const BUDGET_YEARS = 5;
const DAYS_PER_YEAR = 365;
const UPTIME_DAYS_MIN = 1 / 24;
const TERABYTE = 1e12;
const MEGABYTE = 1e6;

/** `uptimeSeconds` and `device.writtenBytes` both count from boot. */
export function estimateWear(
  device: FlashDevice,
  config: FlashConfig,
  uptimeSeconds: number,
): WearEstimate {
  const { ratedTerabytes } = config;
  const assumedBytes = device.isCard ? ASSUMED_REWRITES * device.sizeBytes : null;
  const ratedBytes = ratedTerabytes === undefined ? assumedBytes : ratedTerabytes * TERABYTE;
  const writtenBytes = Math.max(device.lifetimeBytes ?? 0, device.writtenBytes);
  const uptimeDays = uptimeSeconds / 86_400;
  const bytesPerDay = uptimeDays < UPTIME_DAYS_MIN ? null : device.writtenBytes / uptimeDays;
  return {
    ratedBytes,
    isRatingAssumed: ratedTerabytes === undefined,
    writtenBytes,
    bytesPerDay,
    daysLeft:
      ratedBytes === null || bytesPerDay === null
        ? null
        : Math.max(0, ratedBytes - writtenBytes) / Math.max(1, bytesPerDay),
    dailyBudgetBytes: dailyBudget(config, ratedBytes),
  };
}

function dailyBudget({ dailyBudgetMb }: FlashConfig, ratedBytes: number | null): number | null {
  if (dailyBudgetMb === 0) return null;
  if (dailyBudgetMb !== undefined) return dailyBudgetMb * MEGABYTE;
  return ratedBytes === null ? null : ratedBytes / (BUDGET_YEARS * DAYS_PER_YEAR);
}

export function formatDays(days: number): string {
  const years = days / DAYS_PER_YEAR;
  if (years > 100) return 'more than 100 years';
  if (years >= 2) return `${Math.round(years)} years`;
  return Math.round(days) === 1 ? '1 day' : `${Math.round(days)} days`;
}
