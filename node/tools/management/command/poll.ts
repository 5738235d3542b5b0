/** Waits for a condition that only repeated queries can show. */
import { setTimeout as delay } from 'node:timers/promises';

export const POLL_MS = 200;

/** Returns false if the condition is still not met after the timeout. */
export async function poll(timeoutMs: number, isMet: () => Promise<boolean>): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!(await isMet())) {
    if (performance.now() >= deadlineMs) return false;
    await delay(POLL_MS);
  }
  return true;
}
