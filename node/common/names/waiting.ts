/**
 * Waiting for lookups. Their sockets, timers and child processes are unreferenced, so that the
 * lookup of a dead board does not delay an exit. Only a waiting caller keeps the process alive.
 */

const LONG_MS = 3_600_000;

/** Keeps the process alive until `work` settles. Rejects as soon as `signal` aborts. */
export function waitFor<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
  const keepAlive = setInterval(() => undefined, LONG_MS);
  let abort = (): void => undefined;
  return new Promise<T>((resolve, reject) => {
    abort = () => reject(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort);
    work.then(resolve, reject);
  }).finally(() => {
    clearInterval(keepAlive);
    signal?.removeEventListener('abort', abort);
  });
}

/** Like `work`, but resolves to undefined after `timeoutMs`. */
export function within<T>(timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => setImmediate(resolve, undefined), timeoutMs).unref();
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/**
 * The first success of two attempts. The second starts when the first has failed or has had its
 * head start. If both fail, the error is that of the first.
 */
export async function withFallback<T>(
  first: Promise<T>,
  headStartMs: number,
  second: () => Promise<T>,
): Promise<T> {
  const early = await within(headStartMs, first).catch(() => undefined);
  return early ?? (await Promise.any([first, second()]).catch(() => first));
}
