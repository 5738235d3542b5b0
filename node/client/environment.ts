/** A client's clock and randomness. The simulator gives each of its clients its own. */
import type { Cancel } from '../core/clock.ts';

export interface Environment {
  /** Monotonic milliseconds from an arbitrary start. */
  nowMs(): number;
  /** Milliseconds since the Unix epoch. */
  wallMs(): number;
  /** A `background` timer does not keep the process alive. */
  after(delayMs: number, action: () => void, kind?: 'background'): Cancel;
  /** Runs `action` after the event loop has read the pending input. */
  afterIteration(action: () => void): void;
  /** A number in [0, 1). */
  readonly random: () => number;
  uuid(): string;
}

export const SYSTEM_ENVIRONMENT: Environment = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  after(delayMs, action, kind) {
    const timer = setTimeout(action, delayMs);
    if (kind === 'background') timer.unref();
    return () => clearTimeout(timer);
  },
  afterIteration: (action) => void setImmediate(action),
  random: () => Math.random(),
  uuid: () => crypto.randomUUID(),
};

/** Rejects once `signal` aborts. */
export function delay(env: Environment, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = env.after(delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort);
  });
}
