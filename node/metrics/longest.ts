/** Tracks the maximum duration since the last `take`. */
export class Longest {
  private ms = 0;

  note(ms: number): void {
    this.ms = Math.max(this.ms, ms);
  }

  take(): number {
    const { ms } = this;
    this.ms = 0;
    return ms;
  }
}
