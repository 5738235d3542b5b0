/**
 * The size of any wall-clock jump in the last minute, in milliseconds. A board without a real-time
 * clock boots with the time of its last shutdown, and its clock jumps when NTP synchronizes it.
 */
import type { Timers } from '../../../core/clock.ts';
import { known, type SignalSource } from './source.ts';

/** The smallest jump reported. Less may just be the delay between reading the two clocks. */
const STEP_MS = 500;
const REPORT_DURATION_MS = 60_000;

export function createClockSource(
  timers: Pick<Timers, 'nowMs'>,
  wallMs: () => number,
): SignalSource {
  const readOffset = (): number => wallMs() - timers.nowMs();
  let previousOffset = readOffset();
  let stepMs = 0;
  let steppedAtMs = Number.NEGATIVE_INFINITY;
  return {
    intervalMs: 0,
    isInProcess: true,
    read: async () => {
      const offset = readOffset();
      if (Math.abs(offset - previousOffset) >= STEP_MS) {
        stepMs = offset - previousOffset;
        steppedAtMs = timers.nowMs();
      }
      previousOffset = offset;
      if (timers.nowMs() - steppedAtMs >= REPORT_DURATION_MS) return known(0, 'steady');
      const seconds = (Math.abs(stepMs) / 1000).toFixed(1);
      return known(Math.abs(stepMs), `set ${stepMs < 0 ? 'back' : 'forward'} by ${seconds} s`);
    },
  };
}
