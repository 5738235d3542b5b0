/** A log for the messages that a lasting or flapping fault would otherwise repeat for months. */
import type { Timers } from './clock.ts';
import type { Log } from './log-sink.ts';

const BURST = 10;
const INTERVAL_MS = 600_000;
const MESSAGES_MAX = 200;

/**
 * Passes each message ten times, and then once in ten minutes, with the number of `hidden` ones.
 * The allowance returns at the same rate, so a later fault is logged in full.
 */
export function limitRepeats(log: Log, timers: Pick<Timers, 'nowMs'>): Log {
  const repeats = new Map<string, { restoredAtMs: number; hidden: number }>();
  const limited = (level: 'info' | 'warn' | 'error'): Log['info'] => {
    return (message, fields) => {
      const nowMs = timers.nowMs();
      const repeat = repeats.get(message) ?? { restoredAtMs: nowMs, hidden: 0 };
      if (repeat.restoredAtMs - nowMs > (BURST - 1) * INTERVAL_MS) {
        repeat.hidden += 1;
        return;
      }
      if (repeats.size >= MESSAGES_MAX) repeats.clear();
      const { restoredAtMs, hidden } = repeat;
      repeats.set(message, {
        restoredAtMs: Math.max(restoredAtMs, nowMs) + INTERVAL_MS,
        hidden: 0,
      });
      log[level](message, hidden === 0 ? fields : { ...fields, hidden });
    };
  };
  return {
    debug: (message, fields) => log.debug(message, fields),
    info: limited('info'),
    warn: limited('warn'),
    error: limited('error'),
  };
}
