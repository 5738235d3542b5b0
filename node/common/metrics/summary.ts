/** Summary statistics with quantiles of recent values. Recording a value does not allocate. */
import { LIMITS } from '../../core/limits.ts';

/** 16 buckets per power of two, so a bucket is at most 6% wide. */
const SUB_BUCKET_BITS = 4;
const BUCKETS = (32 - SUB_BUCKET_BITS) * 2 ** SUB_BUCKET_BITS;
const VALUE_MAX = 2 ** 31 - 1;
/**
 * Quantiles cover at least the last RECENT_MAX values. At twice that many, the count in every
 * bucket is halved.
 */
const RECENT_MAX = 16_384;
/** Far below RECENT_MAX, so that repeated values age like any others. */
const REPEATS_MAX = 256;

export class Summary {
  private total = 0;
  private valueSum = 0;
  private maxValue = 0;
  private minValue = Number.POSITIVE_INFINITY;
  /** Allocated lazily, because many summaries never receive a value. */
  private buckets: Uint32Array | null = null;
  private recentCount = 0;
  /** The transactions of a batch mostly have equal values, which are added together. */
  private lastValue = 0;
  private repeats = 0;

  /** Records a non-negative `value`, `times` times. Quantiles ignore the fractional part. */
  record(value: number, times = 1): void {
    if (value !== this.lastValue || this.repeats >= REPEATS_MAX) {
      this.addRepeats();
      this.lastValue = value;
    }
    this.repeats += times;
  }

  get count(): number {
    return this.total + this.repeats;
  }

  get sum(): number {
    this.addRepeats();
    return this.valueSum;
  }

  get max(): number {
    this.addRepeats();
    return this.maxValue;
  }

  /** 0 before the first value, as in ZooKeeper. */
  get min(): number {
    this.addRepeats();
    return this.count === 0 ? 0 : this.minValue;
  }

  get avg(): number {
    return this.count === 0 ? 0 : this.sum / this.count;
  }

  /** The `q` quantile of the recent values, for 0 < q <= 1. */
  quantile(q: number): number {
    this.addRepeats();
    if (this.buckets === null || this.recentCount === 0) return 0;
    let remaining = Math.max(1, Math.ceil(q * this.recentCount));
    for (const [index, bucketCount] of this.buckets.entries()) {
      remaining -= bucketCount;
      if (remaining > 0) continue;
      return Math.min(
        Math.max(bucketMidpoint(index, SUB_BUCKET_BITS), Math.floor(this.min)),
        this.max,
      );
    }
    return this.max;
  }

  reset(): void {
    this.lastValue = 0;
    this.repeats = 0;
    this.total = 0;
    this.valueSum = 0;
    this.maxValue = 0;
    this.minValue = Number.POSITIVE_INFINITY;
    this.buckets = null;
    this.recentCount = 0;
  }

  private addRepeats(): void {
    const { lastValue: value, repeats: times } = this;
    if (times === 0) return;
    this.repeats = 0;
    this.total += times;
    this.valueSum += value * times;
    if (value > this.maxValue) this.maxValue = value;
    if (value < this.minValue) this.minValue = value;
    this.buckets ??= new Uint32Array(BUCKETS);
    const index = bucketOf(
      value >= VALUE_MAX ? VALUE_MAX : Math.max(value | 0, 0),
      SUB_BUCKET_BITS,
    );
    this.buckets[index] = (this.buckets[index] ?? 0) + times;
    this.recentCount += times;
    if (this.recentCount >= 2 * RECENT_MAX) this.halve(this.buckets);
  }

  private halve(buckets: Uint32Array): void {
    this.recentCount = 0;
    for (let index = 0; index < BUCKETS; index += 1) {
      const halved = (buckets[index] ?? 0) >>> 1;
      buckets[index] = halved;
      this.recentCount += halved;
    }
  }
}

/** Keys beyond the limit share `_others`. */
function limitedKey(byKey: ReadonlyMap<string, unknown>, key: string): string {
  return byKey.size < LIMITS.metricKeysMax || byKey.has(key) ? key : '_others';
}

/** Adds `value` to the total of its key. */
export function addByKey(totals: Map<string, number>, key: string, value: number): void {
  const name = limitedKey(totals, key);
  totals.set(name, (totals.get(name) ?? 0) + value);
}

/** One summary per key. */
export class SummarySet {
  readonly byKey = new Map<string, Summary>();
  private lastKey = '';
  private last: Summary | null = null;

  record(key: string, value: number): void {
    if (this.last === null || key !== this.lastKey) {
      this.last = this.byKey.get(key) ?? this.add(key);
      this.lastKey = key;
    }
    this.last.record(value);
  }

  reset(): void {
    this.byKey.clear();
    this.lastKey = '';
    this.last = null;
  }

  private add(key: string): Summary {
    const name = limitedKey(this.byKey, key);
    const summary = this.byKey.get(name) ?? new Summary();
    this.byKey.set(name, summary);
    return summary;
  }
}

/** The last, minimum and maximum size in bytes; -1 before the first sample. */
export class SizeStats {
  last = -1;
  min = -1;
  max = -1;

  record(bytes: number): void {
    this.last = bytes;
    if (this.min === -1 || bytes < this.min) this.min = bytes;
    if (bytes > this.max) this.max = bytes;
  }

  reset(): void {
    this.last = -1;
    this.min = -1;
    this.max = -1;
  }
}

/** The log-linear bucket of an unsigned 32-bit value, with 2^bits buckets per power of two. */
export function bucketOf(value: number, bits: number): number {
  const shift = Math.max(0, 31 - Math.clz32(value) - bits);
  return (shift << bits) + (value >>> shift);
}

/** The midpoint of a bucket, rounded down. */
export function bucketMidpoint(bucket: number, bits: number): number {
  const shift = Math.max(0, (bucket >>> bits) - 1);
  return Math.floor((bucket - (shift << bits) + 0.5) * 2 ** shift - 0.5);
}
