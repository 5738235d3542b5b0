/**
 * Monitors wear of the journal's disk: logs the assumed endurance at startup, and warns daily if
 * writes exceed the budget. It must never write to the disk, or fail if wear data is unavailable.
 */

import os from 'node:os';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { formatBytes } from '../../core/quantities.ts';
import { type FlashDevice, readFlashDevice } from './flash-device.ts';
import {
  ASSUMED_REWRITES,
  estimateWear,
  type FlashConfig,
  formatDays,
  type WearEstimate,
} from './flash-wear.ts';

export interface FlashMonitorOptions {
  readonly config: FlashConfig;
  readonly timers: Timers;
  readonly log: Log;
  readonly readDevice: () => FlashDevice | null;
  readonly uptimeSeconds: () => number;
  /** Bytes written by this process. */
  readonly processBytes: () => number;
}

/** Totals of journal writes, excluding snapshots. */
export interface JournalTotals {
  readonly txns: number;
  readonly txnBytes: number;
  readonly flushes: number;
  readonly journalBytes: number;
}

const POLL_MS = 600_000;
/** Write amplification is reported only after this many bytes of transactions. */
const AMPLIFICATION_SAMPLE_BYTES_MIN = 1_000_000;
const DAY_MS = 86_400_000;
/** How long the display text is cached. */
const TEXT_CACHE_MS = 60_000;

/** A longer life estimate is shown as `hardly used`: it only means that little is written. */
const ESTIMATE_DAYS_MAX = 36_500;

export class FlashMonitor {
  private readonly options: FlashMonitorOptions;
  private lastText = '';
  private lastWearPercent: number | null = null;
  private nextTextMs = Number.NEGATIVE_INFINITY;
  private dayStartMs = 0;
  private bytesAtDayStart = 0;
  private hasWarned = false;

  static of(
    deviceNumber: number,
    options: Pick<FlashMonitorOptions, 'config' | 'timers' | 'log' | 'processBytes'>,
  ): FlashMonitor {
    return new FlashMonitor({
      ...options,
      readDevice: () => readFlashDevice(deviceNumber),
      uptimeSeconds: () => os.uptime(),
    });
  }

  constructor(options: FlashMonitorOptions) {
    this.options = options;
  }

  /** Starts monitoring the write budget, if there is one. */
  start(): Cancel {
    const { log, timers, readDevice } = this.options;
    const device = readDevice();
    const estimate = device === null ? null : this.estimate(device);
    if (device === null || estimate?.dailyBudgetBytes == null) return () => undefined;
    if (estimate.isRatingAssumed && device.isCard) {
      log.info(
        'picket.flash.ratedTerabytes is not set: assuming that the card lasts for ' +
          `${ASSUMED_REWRITES} full rewrites`,
        { device: device.name, rated: formatBytes(estimate.ratedBytes ?? 0) },
      );
    }
    this.startDay(device);
    const poll = (): void => {
      this.check();
      cancel = timers.after(POLL_MS, poll);
    };
    let cancel = timers.after(POLL_MS, poll);
    return () => cancel();
  }

  /** Describes the disk, for example `mmcblk0, 10 % used`; empty if unknown. */
  get text(): string {
    this.refresh();
    return this.lastText;
  }

  /**
   * The wear that the disk reports, or else the percentage of its rated endurance that is used;
   * null if unknown.
   */
  get wearPercent(): number | null {
    this.refresh();
    return this.lastWearPercent;
  }

  private refresh(): void {
    const nowMs = this.options.timers.nowMs();
    if (nowMs < this.nextTextMs) return;
    this.nextTextMs = nowMs + TEXT_CACHE_MS;
    const device = this.options.readDevice();
    this.lastText = device === null ? '' : this.describe(device);
    this.lastWearPercent = device === null ? null : this.wearOf(device);
  }

  private wearOf(device: FlashDevice): number | null {
    if (device.usedPercent !== null) return device.usedPercent;
    const { writtenBytes, ratedBytes } = this.estimate(device);
    return ratedBytes ? Math.round((1000 * writtenBytes) / ratedBytes) / 10 : null;
  }

  private describe(device: FlashDevice): string {
    const { daysLeft } = this.estimate(device);
    if (device.usedPercent !== null) return `${device.name}, ${device.usedPercent} % used`;
    if (daysLeft === null) return device.name;
    const isLong = daysLeft > ESTIMATE_DAYS_MAX;
    return `${device.name}, ${isLong ? 'hardly used' : `lasts ${formatDays(daysLeft)}`}`;
  }

  /** Names and values for mntr and Prometheus. */
  *gauges(totals: JournalTotals): Generator<[name: string, value: number]> {
    const { txns, txnBytes, flushes, journalBytes } = totals;
    const ratio = (value: number, count: number): number => (count === 0 ? 0 : value / count);
    const processBytes = this.options.processBytes();
    yield ['avg_journal_bytes_per_txn', ratio(journalBytes, txns)];
    yield ['avg_journal_flushes_per_txn', ratio(flushes, txns)];
    // At first, most writes come from preallocating journal segments, which inflates the ratio.
    const hasEnoughData = txnBytes >= AMPLIFICATION_SAMPLE_BYTES_MIN;
    yield ['avg_write_amplification', hasEnoughData ? processBytes / txnBytes : 0];
    yield ['storage_written_bytes', processBytes];
    const device = this.options.readDevice();
    if (device === null) return;
    const { writtenBytes, daysLeft, dailyBudgetBytes } = this.estimate(device);
    yield ['device_written_bytes', device.writtenBytes];
    yield ['device_lifetime_written_bytes', writtenBytes];
    if (daysLeft !== null) yield ['device_life_left_days', daysLeft];
    if (device.usedPercent !== null) yield ['device_life_used_percent', device.usedPercent];
    if (dailyBudgetBytes !== null) yield ['device_daily_budget_bytes', dailyBudgetBytes];
  }

  private estimate(device: FlashDevice): WearEstimate {
    return estimateWear(device, this.options.config, this.options.uptimeSeconds());
  }

  private startDay(device: FlashDevice): void {
    this.dayStartMs = this.options.timers.nowMs();
    this.bytesAtDayStart = device.writtenBytes;
    this.hasWarned = false;
  }

  private check(): void {
    const { log, timers, readDevice, processBytes } = this.options;
    const device = readDevice();
    if (device === null) return;
    const { dailyBudgetBytes, daysLeft } = this.estimate(device);
    const writtenBytes = device.writtenBytes - this.bytesAtDayStart;
    if (dailyBudgetBytes !== null && writtenBytes > dailyBudgetBytes && !this.hasWarned) {
      this.hasWarned = true;
      log.warn("writes to the journal's disk exceed its daily budget", {
        device: device.name,
        written: formatBytes(writtenBytes),
        budget: formatBytes(dailyBudgetBytes),
        byThisPeerSinceItsStart: formatBytes(processBytes()),
        ...(daysLeft === null ? {} : { lifeLeftAtThisRate: formatDays(daysLeft) }),
      });
    }
    if (timers.nowMs() - this.dayStartMs >= DAY_MS) this.startDay(device);
  }
}
