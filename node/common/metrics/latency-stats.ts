/** Request latency in whole milliseconds, as `srvr` and `mntr` report it. */
export class LatencyStats {
  private count = 0;
  private sum = 0;
  private min = Number.POSITIVE_INFINITY;
  private max = 0;

  record(latencyMs: number): void {
    this.count += 1;
    this.sum += latencyMs;
    if (latencyMs < this.min) this.min = latencyMs;
    if (latencyMs > this.max) this.max = latencyMs;
  }

  get minMs(): number {
    return this.count === 0 ? 0 : this.min;
  }

  get averageMs(): number {
    return this.count === 0 ? 0 : this.sum / this.count;
  }

  get maxMs(): number {
    return this.max;
  }

  reset(): void {
    this.count = 0;
    this.sum = 0;
    this.min = Number.POSITIVE_INFINITY;
    this.max = 0;
  }
}
