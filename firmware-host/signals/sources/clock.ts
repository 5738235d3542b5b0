/**
 * The size of any wall-clock jump in the last minute, in milliseconds. A board without a real-time
 * clock boots with the time of its last shutdown, and jumps when it synchronizes.
 */
import type { Timers } from '../../../node/core/clock.ts';
import { known, type SignalSource } from './source.ts';

/** A smaller difference may just be the delay between reading the two clocks. */
const STEP_MS = 500;
const SHOWN_MS = 60_000;

export function clockSource(timers: Pick<Timers, 'nowMs'>, wallMs: () => number): SignalSource {
  const ahead = (): number => wallMs() - timers.nowMs();
  let before = ahead();
  let stepMs = 0;
  let steppedAtMs = Number.NEGATIVE_INFINITY;
  return {
    everyMs: 0,
    needsNoFile: true,
    read: async () => {
      const now = ahead();
      if (Math.abs(now - before) >= STEP_MS) {
        stepMs = now - before;
        steppedAtMs = timers.nowMs();
      }
      before = now;
      if (timers.nowMs() - steppedAtMs >= SHOWN_MS) return known(0, 'steady');
      const seconds = (Math.abs(stepMs) / 1000).toFixed(1);
      return known(Math.abs(stepMs), `set ${stepMs < 0 ? 'back' : 'forward'} by ${seconds} s`);
    },
  };
}
