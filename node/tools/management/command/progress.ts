/** One-line progress display for long commands. Prints nothing unless the output is a terminal. */
const INTERVAL_MS = 100;

export class Progress {
  private readonly stream: NodeJS.WriteStream;
  private shownAtMs = Number.NEGATIVE_INFINITY;
  private isShown = false;

  constructor(stream: NodeJS.WriteStream = process.stderr) {
    this.stream = stream;
  }

  /** `fraction` ranges from 0 to 1. */
  show(label: string, fraction: number): void {
    if (!this.stream.isTTY || performance.now() - this.shownAtMs < INTERVAL_MS) return;
    this.shownAtMs = performance.now();
    this.isShown = true;
    const percent = Math.floor(Math.min(1, fraction) * 100);
    this.stream.write(`\r\x1b[K${label} ${percent} %`);
  }

  clear(): void {
    if (this.isShown) this.stream.write('\r\x1b[K');
    this.isShown = false;
  }
}
