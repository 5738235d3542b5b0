/**
 * Counts the bytes that wait for the clients of a port, for each connection and in all. Each
 * connection has a limit of its own; but a thousand connections just below it would still fill the
 * memory.
 */
export class OutboundLedger<C> {
  private readonly bytesMax: number;
  private readonly waiting = new Map<C, number>();
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get total(): number {
    return this.bytes;
  }

  get isFull(): boolean {
    return this.bytes > this.bytesMax;
  }

  /** So many bytes wait for `connection` now. */
  note(connection: C, bytes: number): void {
    this.bytes += bytes - (this.waiting.get(connection) ?? 0);
    if (bytes === 0) this.waiting.delete(connection);
    else this.waiting.set(connection, bytes);
  }

  /** The connection for which most bytes wait; undefined when none do. */
  worst(): C | undefined {
    let worst: C | undefined;
    let most = 0;
    for (const [connection, bytes] of this.waiting) {
      if (bytes <= most) continue;
      most = bytes;
      worst = connection;
    }
    return worst;
  }
}
