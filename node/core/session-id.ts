/**
 * A session id uses all 64 bits, so it does not fit in a JavaScript number. Internally it is a pair
 * of 32-bit halves, which is cheap to decode, compare and encode. Logs, JSON and the CLI use a
 * bigint or ZooKeeper's hexadecimal format.
 */
export class SessionId {
  /** The upper half, as a signed 32-bit integer. */
  readonly hi: number;
  /** The lower half, as a signed 32-bit integer. */
  readonly lo: number;

  constructor(hi: number, lo: number) {
    this.hi = hi | 0;
    this.lo = lo | 0;
  }

  static fromBigInt(value: bigint): SessionId {
    const bits = BigInt.asUintN(64, value);
    return new SessionId(Number(bits >> 32n), Number(bits & 0xffffffffn));
  }

  toBigInt(): bigint {
    return (BigInt(this.hi) << 32n) | BigInt(this.lo >>> 0);
  }

  equals(other: SessionId): boolean {
    return this.hi === other.hi && this.lo === other.lo;
  }

  get isNone(): boolean {
    return this.hi === 0 && this.lo === 0;
  }

  /** `0x` and lower-case hexadecimal without leading zeros, as ZooKeeper prints it. */
  toString(): string {
    return `0x${BigInt.asUintN(64, this.toBigInt()).toString(16)}`;
  }
}

/** "No session": the owner of a non-ephemeral znode, and the id that a new client sends. */
export const NO_SESSION = new SessionId(0, 0);

/** A map keyed by session id. Iteration groups ids by upper half, each in insertion order. */
export class SessionMap<T> {
  private readonly byHi = new Map<number, Map<number, { id: SessionId; value: T }>>();
  private count = 0;

  get size(): number {
    return this.count;
  }

  get(id: SessionId): T | undefined {
    return this.byHi.get(id.hi)?.get(id.lo)?.value;
  }

  has(id: SessionId): boolean {
    return this.byHi.get(id.hi)?.has(id.lo) ?? false;
  }

  set(id: SessionId, value: T): void {
    let byLo = this.byHi.get(id.hi);
    if (byLo === undefined) {
      byLo = new Map();
      this.byHi.set(id.hi, byLo);
    }
    const existing = byLo.get(id.lo);
    if (existing !== undefined) {
      existing.value = value;
      return;
    }
    this.count += 1;
    byLo.set(id.lo, { id, value });
  }

  delete(id: SessionId): boolean {
    const byLo = this.byHi.get(id.hi);
    if (byLo === undefined || !byLo.delete(id.lo)) return false;
    if (byLo.size === 0) this.byHi.delete(id.hi);
    this.count -= 1;
    return true;
  }

  clear(): void {
    this.byHi.clear();
    this.count = 0;
  }

  *entries(): IterableIterator<[SessionId, T]> {
    for (const byLo of this.byHi.values()) {
      for (const { id, value } of byLo.values()) yield [id, value];
    }
  }
}
