/**
 * Reads one signal, with a timeout. It looks for the signal's source repeatedly, because a driver
 * can load late, be unloaded, or return under another device number.
 */
import type { Timers } from '../../core/clock.ts';
import type { Reading, SignalName } from './signal.ts';
import { type SourceLookup, unknown } from './sources/source.ts';

export type Lookup = () => SourceLookup | Promise<SourceLookup>;

/** A sensor that takes longer is reported as unknown. */
const TIMEOUT_MS = 1000;
/** The interval between lookups while the signal has no value. */
const SEARCH_INTERVAL_MS = 10_000;
/** A working source is looked up too: another device may have taken its number. */
const RECHECK_INTERVAL_MS = 60_000;

const TIMED_OUT = unknown('the sensor timed out');
const DISAPPEARED = unknown('the sensor has disappeared');

export class Sensor {
  readonly signal: SignalName;
  source: SourceLookup;
  isPending = false;
  private readonly lookup: Lookup;
  private readonly timers: Timers;
  private readAtMs = Number.NEGATIVE_INFINITY;
  private lookedUpAtMs: number;
  private wasFound = false;
  private hasValue = false;

  /** `source` is the first result of `lookup`. */
  constructor(signal: SignalName, source: SourceLookup, lookup: Lookup, timers: Timers) {
    this.signal = signal;
    this.source = source;
    this.lookup = lookup;
    this.timers = timers;
    this.lookedUpAtMs = timers.nowMs();
  }

  get isInProcess(): boolean {
    return 'read' in this.source && this.source.isInProcess === true;
  }

  get dueAtMs(): number {
    const { source, lookupAtMs } = this;
    return 'read' in source ? Math.min(this.readAtMs + source.intervalMs, lookupAtMs) : lookupAtMs;
  }

  /** A hung sensor is not read again until the outstanding read completes. */
  read(): Promise<Reading> {
    if (this.isPending) return Promise.resolve(TIMED_OUT);
    this.readAtMs = this.timers.nowMs();
    if ('read' in this.source && this.isInProcess) return this.source.read();
    this.isPending = true;
    return new Promise((resolve) => {
      let isLate = false;
      const cancel = this.timers.after(TIMEOUT_MS, () => {
        isLate = true;
        this.hasValue = false;
        resolve(TIMED_OUT);
      });
      const settle = (reading: Reading): void => {
        this.isPending = false;
        this.hasValue = !isLate && reading.state === 'known';
        cancel();
        resolve(reading);
      };
      this.lookUpAndRead().then(settle, () => settle(unknown()));
    });
  }

  private get lookupAtMs(): number {
    return this.lookedUpAtMs + (this.hasValue ? RECHECK_INTERVAL_MS : SEARCH_INTERVAL_MS);
  }

  private async lookUpAndRead(): Promise<Reading> {
    this.wasFound ||= 'read' in this.source;
    if (!('read' in this.source) || this.readAtMs >= this.lookupAtMs) {
      this.lookedUpAtMs = this.readAtMs;
      this.source = await this.lookup();
    }
    if ('read' in this.source) return await this.source.read();
    return this.wasFound ? DISAPPEARED : this.source;
  }
}
