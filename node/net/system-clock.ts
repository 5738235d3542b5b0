/** The `Clock` and `Timers` interfaces, implemented on Node.js. */
import { performance } from 'node:perf_hooks';
import type { Clock, Timers } from '../core/clock.ts';

/** The maximum delay of a Node.js timer. A longer one would fire immediately. */
const DELAY_MS_MAX = 2 ** 31 - 1;

export const systemTimers: Timers = {
  nowMs: () => performance.now(),
  after: (delayMs, action) => {
    const timer = setTimeout(action, Math.min(delayMs, DELAY_MS_MAX));
    return () => clearTimeout(timer);
  },
  afterIteration: (action) => {
    setImmediate(action);
  },
};

export const systemClock: Clock = {
  ...systemTimers,
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
};
