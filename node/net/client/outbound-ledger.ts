/**
 * Tracks a port's outbound backlog, per connection and in total. The per-connection limit is not
 * enough: a thousand connections just below it would still exhaust memory.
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

  update(connection: C, bytes: number): void {
    this.bytes += bytes - (this.waiting.get(connection) ?? 0);
    if (bytes === 0) this.waiting.delete(connection);
    else this.waiting.set(connection, bytes);
  }

  largest(): C | undefined {
    let largest: C | undefined;
    let most = 0;
    for (const [connection, bytes] of this.waiting) {
      if (bytes <= most) continue;
      most = bytes;
      largest = connection;
    }
    return largest;
  }
}
