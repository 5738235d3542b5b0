/**
 * Tracks the count and size of local clients' writes that have been sent to the leader and not yet
 * applied. A write still counts after its client disconnects (an orphan), so that a client cannot
 * bypass the limits by connecting, writing and disconnecting.
 */
import type { SessionId } from '../../core/session-id.ts';

export interface WriteInFlight {
  readonly cxid: number;
  readonly bytes: number;
}

export class InFlight {
  /** Writes whose client is waiting for the reply. */
  awaited = 0;
  private awaitedBytes = 0;
  /**
   * The sizes of orphaned writes, oldest first. A client that restarts its xid counter on each
   * connection can have several with the same cxid.
   */
  private readonly orphans = new Map<string, number[]>();
  private orphanCount = 0;
  private orphanBytes = 0;
  private readonly isLarge: (bytes: number) => boolean;
  /** Total size of the writes for which `isLarge` is true, including orphans. */
  largeBytes = 0;

  constructor(isLarge: (bytes: number) => boolean = () => false) {
    this.isLarge = isLarge;
  }

  get count(): number {
    return this.awaited + this.orphanCount;
  }

  get bytes(): number {
    return this.awaitedBytes + this.orphanBytes;
  }

  recordStart(bytes: number): void {
    this.awaited += 1;
    this.awaitedBytes += bytes;
    if (this.isLarge(bytes)) this.largeBytes += bytes;
  }

  recordEnd(bytes: number): void {
    this.awaited -= 1;
    this.awaitedBytes -= bytes;
    if (this.isLarge(bytes)) this.largeBytes -= bytes;
  }

  /** The client disconnected while these writes were in flight. */
  orphan(session: SessionId, writes: Iterable<WriteInFlight>): void {
    for (const { cxid, bytes } of writes) {
      this.recordEnd(bytes);
      this.addOrphan(session, cxid, bytes);
    }
  }

  /** Adds a write that starts after its client has disconnected. */
  addOrphan(session: SessionId, cxid: number, bytes: number): void {
    const key = keyOf(session, cxid);
    const sizes = this.orphans.get(key);
    if (sizes === undefined) this.orphans.set(key, [bytes]);
    else sizes.push(bytes);
    this.orphanCount += 1;
    this.orphanBytes += bytes;
    if (this.isLarge(bytes)) this.largeBytes += bytes;
  }

  /** Records an applied write; true if it was an orphan. */
  recordApplied(session: SessionId, cxid: number): boolean {
    return this.orphanCount > 0 && this.removeOldest(keyOf(session, cxid));
  }

  /** Whether an orphaned write with this cxid is in flight. */
  isOrphan(session: SessionId, cxid: number): boolean {
    return this.orphans.has(keyOf(session, cxid));
  }

  /** Drops the orphaned writes, which were lost with the leader. */
  dropOrphans(): void {
    for (const key of [...this.orphans.keys()]) while (this.removeOldest(key));
  }

  clear(): void {
    this.awaited = 0;
    this.awaitedBytes = 0;
    this.orphans.clear();
    this.orphanCount = 0;
    this.orphanBytes = 0;
    this.largeBytes = 0;
  }

  private removeOldest(key: string): boolean {
    const sizes = this.orphans.get(key);
    const bytes = sizes?.shift();
    if (sizes === undefined || bytes === undefined) return false;
    if (sizes.length === 0) this.orphans.delete(key);
    this.orphanCount -= 1;
    this.orphanBytes -= bytes;
    if (this.isLarge(bytes)) this.largeBytes -= bytes;
    return true;
  }
}

function keyOf(session: SessionId, cxid: number): string {
  return `${session}:${cxid}`;
}
