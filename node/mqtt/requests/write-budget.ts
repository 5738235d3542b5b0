/**
 * Token buckets that limit how fast MQTT clients can wear out the SD cards. A token is one journal
 * block. A write may overdraw a bucket, so a large one is never starved; later ones wait longer.
 */
import type { Timers } from '../../core/clock.ts';
import { REQUEST_LIMITS } from './limits.ts';

const BLOCK_BYTES = 4096;
const PATHS_MAX = 1024;

export class TokenBucket {
  private readonly timers: Timers;
  private readonly perMinute: number;
  private readonly capacity: number;
  private tokens: number;
  private filledAtMs: number;

  constructor(timers: Timers, perMinute: number, capacity: number) {
    this.timers = timers;
    this.perMinute = perMinute;
    this.capacity = capacity;
    this.tokens = capacity;
    this.filledAtMs = timers.nowMs();
  }

  get hasToken(): boolean {
    this.take(0);
    return this.tokens >= 1;
  }

  tryTake(): boolean {
    if (!this.hasToken) return false;
    this.take(1);
    return true;
  }

  take(count: number): void {
    const nowMs = this.timers.nowMs();
    const added = ((nowMs - this.filledAtMs) * this.perMinute) / 60_000;
    this.tokens = Math.min(this.capacity, this.tokens + added) - count;
    this.filledAtMs = nowMs;
  }
}

export class WriteBudget {
  private readonly timers: Timers;
  private readonly perMinute: number;
  private readonly total: TokenBucket;
  /** Per-path buckets for plain sets (messages on `set/…`), least recently written first. */
  private readonly paths = new Map<string, TokenBucket>();

  constructor(timers: Timers, perMinute: number) {
    this.timers = timers;
    this.perMinute = perMinute;
    this.total = new TokenBucket(timers, perMinute, perMinute * REQUEST_LIMITS.burstMinutes);
  }

  get allowsWrite(): boolean {
    return this.total.hasToken;
  }

  /** One path gets half of the rate, so that a write loop on it cannot starve the others. */
  allowsPlainSet(path: string): boolean {
    return this.allowsWrite && this.paths.get(path)?.hasToken !== false;
  }

  /** Accounts for one transaction. `plainPath` is the path of a plain set. */
  charge(bytes: number, plainPath?: string): void {
    const blocks = 1 + Math.floor(bytes / BLOCK_BYTES);
    this.total.take(blocks);
    if (plainPath === undefined) return;
    const { paths, timers, perMinute } = this;
    const bucket =
      paths.get(plainPath) ?? new TokenBucket(timers, perMinute / 2, REQUEST_LIMITS.pathBurst);
    bucket.take(blocks);
    paths.delete(plainPath);
    paths.set(plainPath, bucket);
    const [oldest = plainPath] = paths.keys();
    if (paths.size > PATHS_MAX) paths.delete(oldest);
  }
}
