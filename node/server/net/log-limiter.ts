/**
 * Suppresses repeated log lines that a remote party can trigger, such as refused connections. The
 * first line of a burst is logged; the rest are counted and reported with the next burst.
 */

import type { Timers } from '../../core/clock.ts';
import { countRefusal, type Log } from '../../core/log-sink.ts';
import { unmapIpv4 } from './java-address.ts';

const BURST_GAP_MS = 10_000;
const KEYS_MAX = 1000;

export class LogLimiter {
  private readonly timers: Timers;
  private readonly bursts = new Map<string, { lastMs: number; hidden: number }>();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Null to suppress the line; otherwise how many lines with `key` the last burst suppressed. */
  admit(key: string): number | null {
    const nowMs = this.timers.nowMs();
    const burst = this.bursts.get(key);
    if (burst !== undefined && nowMs - burst.lastMs < BURST_GAP_MS) {
      burst.lastMs = nowMs;
      burst.hidden += 1;
      return null;
    }
    if (this.bursts.size >= KEYS_MAX) this.bursts.clear();
    this.bursts.set(key, { lastMs: nowMs, hidden: 0 });
    return burst?.hidden ?? 0;
  }

  /** Logs a warning unless it continues a burst of `key`. `hidden` counts the suppressed lines. */
  warn(log: Log, key: string, text: string): void {
    const hidden = this.admit(key);
    if (hidden !== null) log.warn(text, { hidden });
  }
}

/** `countRefusal` for the ports that only other servers may use. */
export function countPeerRefusal(log: Log, address: string | undefined, reason: string): Log {
  return countRefusal(log, { cause: 'peer', address: unmapIpv4(address ?? ''), reason });
}
