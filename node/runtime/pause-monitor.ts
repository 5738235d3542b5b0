/** Detects event-loop pauses from how late a timer fires, like ZooKeeper's JvmPauseMonitor. */
import { type Cancel, nearestCoarseStepMs, type Timers } from '../core/clock.ts';

/** Same as in ZooKeeper. A shorter interval would wake the CPU more often. */
const SLEEP_MS = 500;

/** Reports how late each timer fired, until canceled. */
export function monitorPauses(onPause: (pauseMs: number) => void, timers: Timers): Cancel {
  let cancel: Cancel = () => undefined;
  const sleep = (): void => {
    const wake = (): void => {
      onPause(Math.max(0, timers.nowMs() - dueMs));
      sleep();
    };
    cancel = timers.after(SLEEP_MS, wake, 'coarse');
    // Read the clock after setting the timer. Coarse timers round their start (see clock.ts), and
    // an earlier reading could round down while the timer rounds up, which would look like a pause.
    const dueMs = nearestCoarseStepMs(timers.nowMs()) + SLEEP_MS;
  };
  sleep();
  return () => cancel();
}
