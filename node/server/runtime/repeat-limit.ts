/**
 * Bounds the log of a fault that stays for months, such as a client with a wrong password. Each
 * message may appear in a burst, and then at a low rate, with the number of lines left out.
 */
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';

const BURST_LINES = 20;
const INTERVAL_MS = 600_000;
const MESSAGES_MAX = 1000;
const KEY_CHARS_MAX = 300;
/** Source ports, ids, sizes and durations vary between repeats. Addresses and server ids do not. */
const VARYING = /0x[\da-f]+|[\d.]+ (?:[KMG]i?B|bytes|ms|s|min|h)\b|\d{4,}/g;

interface Repeats {
  /** When a whole burst is allowed again. */
  restedMs: number;
  omitted: number;
}

/** Limits warnings, errors and refusals. The lines left out are logged at the level `debug`. */
export function limitRepeats(log: Log, clock: Pick<Clock, 'monotonicMs'>): Log {
  const byKey = new Map<string, Repeats>();
  const limit =
    (level: 'info' | 'warn' | 'error'): Log['warn'] =>
    (message, fields) => {
      const { sid = '' } = fields ?? {};
      const key = `${sid} ${message.slice(0, KEY_CHARS_MAX).replace(VARYING, '#')}`;
      const nowMs = clock.monotonicMs();
      const repeats = byKey.get(key) ?? { restedMs: nowMs, omitted: 0 };
      // Forget the least recent message first.
      byKey.delete(key);
      byKey.set(key, repeats);
      if (byKey.size > MESSAGES_MAX) byKey.delete(byKey.keys().next().value ?? '');
      const restedMs = Math.max(repeats.restedMs, nowMs) + INTERVAL_MS;
      const { omitted } = repeats;
      if (restedMs - nowMs > BURST_LINES * INTERVAL_MS) {
        repeats.omitted += 1;
        return log.debug(message, fields);
      }
      Object.assign(repeats, { restedMs, omitted: 0 });
      log[level](message, omitted === 0 ? fields : { ...fields, omitted });
    };
  const limited = { ...log, warn: limit('warn'), error: limit('error') };
  // Other `info` lines record progress, such as each snapshot and each election.
  const refusals = { ...limited, info: limit('info') };
  return { ...limited, countRefusal: () => refusals };
}
