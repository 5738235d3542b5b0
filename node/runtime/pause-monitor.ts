/** Detects event-loop pauses from how late a timer fires, like ZooKeeper's JvmPauseMonitor. */
import type { Cancel, Timers } from '../core/clock.ts';

/** Same as in ZooKeeper. A shorter interval would wake the CPU more often. */
const SLEEP_MS = 500;

/** Reports how late each timer fired, until canceled. */
export function monitorPauses(onPause: (pauseMs: number) => void, timers: Timers): Cancel {
  let cancel: Cancel = () => undefined;
  const sleep = (): void => {
    const startMs = timers.nowMs();
    cancel = timers.after(SLEEP_MS, () => {
      onPause(Math.max(0, timers.nowMs() - startMs - SLEEP_MS));
      sleep();
    });
  };
  sleep();
  return () => cancel();
}
