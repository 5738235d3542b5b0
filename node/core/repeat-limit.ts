/**
 * Bounds the log of a fault that stays for months, such as a client with a wrong password. Each
 * message may appear in a burst, and then at a low rate, with the number of lines left out.
 */
import type { Timers } from './clock.ts';
import type { Log } from './log-sink.ts';

const BURST_LINES = 20;
const INTERVAL_MS = 600_000;
const MESSAGES_MAX = 1000;
const KEY_CHARS_MAX = 300;
/** Source ports, ids, sizes and readings vary between repeats. Addresses and server ids do not. */
const VARYING = /0x[\da-f]+|[\d.]+ (?:[KMG]i?B|bytes|ms|s|min|h|°C|V)\b|\d{4,}/g;

interface Repeats {
  /** When a whole burst is allowed again. */
  restedMs: number;
  omitted: number;
}

/** For a whole process, whose other `info` lines record progress, such as each election. */
export function limitWarnings(log: Log, timers: Pick<Timers, 'nowMs'>): Log {
  const limited = limitRepeats(log, timers);
  const info: Log['info'] = (message, fields) => log.info(message, fields);
  return { ...limited, info, countRefusal: () => limited };
}

/** For a part that also reports each recovery. The lines left out get the level `debug`. */
export function limitRepeats(log: Log, timers: Pick<Timers, 'nowMs'>): Log {
  const byKey = new Map<string, Repeats>();
  const limit =
    (level: 'info' | 'warn' | 'error'): Log['warn'] =>
    (message, fields) => {
      const { sid = '', reason = '' } = fields ?? {};
      const key = `${sid} ${`${message} ${reason}`.slice(0, KEY_CHARS_MAX).replace(VARYING, '#')}`;
      const nowMs = timers.nowMs();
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
  const debug: Log['debug'] = (message, fields) => log.debug(message, fields);
  return { debug, info: limit('info'), warn: limit('warn'), error: limit('error') };
}
