/**
 * Tracks a port's unsent bytes, per connection and in total. A per-connection limit alone is not
 * enough: a thousand connections just below that limit would still exhaust memory.
 */
export class OutboundBacklog<C> {
  private readonly bytesMax: number;
  private readonly backlogs = new Map<C, number>();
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
    this.bytes += bytes - (this.backlogs.get(connection) ?? 0);
    if (bytes === 0) this.backlogs.delete(connection);
    else this.backlogs.set(connection, bytes);
  }

  largest(): C | undefined {
    let largest: C | undefined;
    let largestBytes = 0;
    for (const [connection, bytes] of this.backlogs) {
      if (bytes <= largestBytes) continue;
      largestBytes = bytes;
      largest = connection;
    }
    return largest;
  }
}
