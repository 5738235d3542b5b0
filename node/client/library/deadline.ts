/** Limits the waits of one call by time and by an AbortSignal. */

import type { Cancel } from '../../core/clock.ts';
import { type Environment, SYSTEM_ENVIRONMENT } from '../session/environment.ts';
import { PicketError } from './errors.ts';
import type { Session } from './session.ts';

export interface Deadline {
  readonly env: Environment;
  /** The expiry time on the clock of `env`; may be infinite. */
  readonly atMs: number;
  readonly signal?: AbortSignal | undefined;
  /** If set, every request of the call is bound to this session. */
  readonly session?: Session | undefined;
}

export const NO_DEADLINE: Deadline = { env: SYSTEM_ENVIRONMENT, atMs: Number.POSITIVE_INFINITY };

export type Interruption = 'Aborted' | 'Timeout';

/** One listener per signal: Node.js warns of a leak when many calls add their own. */
const abortCallbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls back when the signal aborts, but not if it is already aborted. Returns a function that
 * cancels the callback.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return () => undefined;
  const callbacks = abortCallbacks.get(signal) ?? new Set();
  if (!abortCallbacks.has(signal)) {
    abortCallbacks.set(signal, callbacks);
    signal.addEventListener('abort', () => {
      for (const each of callbacks) each();
    });
  }
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}

export function interruptionOf({ env, atMs, signal }: Deadline): Interruption | undefined {
  if (signal?.aborted) return 'Aborted';
  return env.nowMs() >= atMs ? 'Timeout' : undefined;
}

/**
 * Calls back on timeout or abort. An earlier abort is not reported, so check `interruptionOf`
 * first. Returns a function that cancels the callback.
 */
export function onDeadline(
  { env, atMs, signal }: Deadline,
  callback: (code: Interruption) => void,
): () => void {
  const delayMs = Math.max(1, Math.ceil(atMs - env.nowMs()));
  const cancelTimer = Number.isFinite(atMs)
    ? env.after(delayMs, () => callback('Timeout'))
    : undefined;
  const cancelAbort = onAbort(signal, () => callback('Aborted'));
  return () => {
    cancelTimer?.();
    cancelAbort();
  };
}

/** Waits for the promise, or rejects with Timeout or Aborted. */
export async function until<T>(deadline: Deadline, promise: Promise<T>, path?: string): Promise<T> {
  let cancel: (() => void) | undefined;
  const interrupted = new Promise<Interruption>((resolve) => {
    const code = interruptionOf(deadline);
    if (code !== undefined) resolve(code);
    else cancel = onDeadline(deadline, resolve);
  });
  try {
    const result = await Promise.race([interrupted, promise.then((value) => ({ value }))]);
    if (typeof result === 'object') return result.value;
    throw new PicketError(result, { path, cause: deadline.signal?.reason });
  } finally {
    cancel?.();
  }
}

/** Waits for cleanup, which continues in the background if it takes longer than `waitMs`. */
export async function awaitBriefly(
  env: Environment,
  cleanup: Promise<unknown>,
  waitMs: number,
): Promise<void> {
  let cancelTimer: Cancel | undefined;
  const waited = new Promise<void>((resolve) => {
    cancelTimer = env.after(waitMs, resolve);
  });
  await Promise.race([cleanup, waited]).finally(() => cancelTimer?.());
}
