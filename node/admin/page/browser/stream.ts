/**
 * Reads server-sent events with `fetch`, because `EventSource` cannot send credentials. Hidden tabs
 * close their streams, because browsers allow only six connections per host.
 */
import { effect, signal } from '@preact/signals';
import { ApiError, authorization, type Query, request } from './api.ts';

const RETRY_MS = 2000;

export interface Stream {
  readonly call: string;
  readonly query: Query;
  /** Idle timeout. A board that loses power does not close its connections. */
  readonly idleTimeoutMs: number;
  readonly onConnect?: (signal: AbortSignal) => Promise<void>;
  readonly onEvent: (name: string, json: string) => void;
  readonly onLost: (reason: string) => void;
}

const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => {
  isVisible.value = !document.hidden;
});

/** Reconnects after a login, or when a signal read by `streamOf` changes. Returns a disposer. */
export function subscribe(streamOf: () => Stream): () => void {
  return effect(() => {
    const [stream] = [streamOf(), authorization.value];
    if (!isVisible.value) return;
    const controller = new AbortController();
    queueMicrotask(() => void stayConnected(stream, controller.signal));
    return () => controller.abort();
  });
}

async function stayConnected(stream: Stream, cancelled: AbortSignal): Promise<void> {
  while (!cancelled.aborted) {
    const problem = await listen(stream, cancelled).catch((error: unknown) => error);
    if (cancelled.aborted) return;
    stream.onLost(problem instanceof ApiError ? problem.message : 'The server is not responding');
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function listen(stream: Stream, cancelled: AbortSignal): Promise<void> {
  const { call, query, idleTimeoutMs, onConnect, onEvent } = stream;
  const attempt = new AbortController();
  const { signal } = attempt;
  const abort = (): void => attempt.abort();
  cancelled.addEventListener('abort', abort, { signal });
  let watchdog = setTimeout(abort, idleTimeoutMs);
  try {
    const [{ body }] = await Promise.all([request(call, query, { signal }), onConnect?.(signal)]);
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
    let [rest, name] = ['', ''];
    for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
      if (signal.aborted) return;
      clearTimeout(watchdog);
      watchdog = setTimeout(abort, idleTimeoutMs);
      const lines = part.value.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (line.startsWith('event: ')) name = line.slice('event: '.length);
        if (line.startsWith('data: ')) onEvent(name, line.slice('data: '.length));
      }
    }
  } finally {
    clearTimeout(watchdog);
    abort();
  }
}
