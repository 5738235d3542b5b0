/** A fixed-size latency histogram. With 128 buckets per power of two, the error is below 1%. */
import { bucketMidpoint, bucketOf } from '../../../common/metrics/summary.ts';

const SUB_BITS = 7;
/** 2^32 microseconds is over an hour; longer latencies are clamped. */
const US_MAX = 2 ** 32 - 1;
const BUCKETS = (32 - SUB_BITS + 1) * 2 ** SUB_BITS;

export class LatencyHistogram {
  count = 0;
  private readonly buckets = new Float64Array(BUCKETS);
  private maxUs = 0;

  /** Adds `times` requests that took `ms` each. */
  add(ms: number, times = 1): void {
    const us = Math.min(US_MAX, Math.max(0, Math.round(ms * 1000)));
    const bucket = bucketOf(us, SUB_BITS);
    this.buckets[bucket] = (this.buckets[bucket] ?? 0) + times;
    this.count += times;
    if (us > this.maxUs) this.maxUs = us;
  }

  get maxMs(): number {
    return this.maxUs / 1000;
  }

  /** The latency at the given percentile, in milliseconds; 0 if the histogram is empty. */
  percentileMs(percent: number): number {
    const rank = Math.max(1, Math.ceil((percent / 100) * this.count));
    let cumulativeCount = 0;
    for (const [bucket, count] of this.buckets.entries()) {
      cumulativeCount += count;
      if (cumulativeCount >= rank)
        return Math.min(bucketMidpoint(bucket, SUB_BITS), this.maxUs) / 1000;
    }
    return 0;
  }
}
