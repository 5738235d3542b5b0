/**
 * Decides how far the old generation may grow before a full collection. V8 counts new buffers
 * against that allowance, but frees dead ones only when they reach 16 or 32 MiB. With less, a
 * stream of large values causes several full collections per second, which halve the throughput.
 * Loading a large tree does the same.
 */
const USUAL_PERCENT = 20;
/** The range for large values and large trees. */
const PERCENT_MIN = 100;
const PERCENT_MAX = 400;
const CHURN_ALLOWANCE_BYTES = 48 * 1024 * 1024;
/** Of large values, between two samples. With small ones, the allowance would only cost memory. */
const CHURN_BYTES = 2 * 1024 * 1024;
const CHURN_SAMPLES = 20;
const LARGE_SNAPSHOTS_BYTES = 4 * 1024 * 1024;
/** The allowance is not part of the memory budget, so it may only use what is plentiful. */
const FREE_BYTES_MIN = 256 * 1024 * 1024;

export class HeapGrowth {
  private readonly setPercent: (percent: number) => void;
  private largeBytes = 0;
  private samplesLeft = 0;

  constructor(setPercent: (percent: number) => void) {
    this.setPercent = setPercent;
    setPercent(USUAL_PERCENT);
  }

  /** Only a large tree gets the allowance, because V8 keeps it until the next full collection. */
  expectLoad(snapshotBytes: number, freeBytes: number): void {
    if (snapshotBytes < LARGE_SNAPSHOTS_BYTES) return;
    this.samplesLeft = CHURN_SAMPLES;
    this.setPercent(percentMax(freeBytes));
  }

  /** `largeBytes` is the total size of the large values written so far. */
  update(largeBytes: number, heapBytes: () => number, freeBytes: () => number): void {
    const writtenBytes = largeBytes - this.largeBytes;
    this.largeBytes = largeBytes;
    if (writtenBytes > CHURN_BYTES) {
      this.samplesLeft = CHURN_SAMPLES;
      const percent = Math.round((100 * CHURN_ALLOWANCE_BYTES) / heapBytes());
      this.setPercent(Math.min(Math.max(percent, PERCENT_MIN), percentMax(freeBytes())));
    } else if (this.samplesLeft > 0 && --this.samplesLeft === 0) this.setPercent(USUAL_PERCENT);
  }
}

function percentMax(freeBytes: number): number {
  return freeBytes < FREE_BYTES_MIN ? PERCENT_MIN : PERCENT_MAX;
}
