/**
 * Reads server-sent events with `fetch`, because `EventSource` cannot send credentials. Hidden tabs
 * close their streams, because browsers allow only six connections per host.
 */
import { effect, signal } from '@preact/signals';
import { authorization, CallError, type Query, request } from './api.ts';

const RETRY_MS = 2000;

export interface Stream {
  readonly call: string;
  readonly query: Query;
  /** Idle timeout. A board that loses power does not close its connections. */
  readonly silenceMs: number;
  readonly onConnect?: (signal: AbortSignal) => Promise<void>;
  readonly onEvent: (name: string, json: string) => void;
  readonly onLost: (why: string) => void;
}

const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => {
  isVisible.value = !document.hidden;
});

/** Reconnects after a login, or when a signal read by `streamOf` changes. Returns a disposer. */
export function follow(streamOf: () => Stream): () => void {
  return effect(() => {
    const [stream] = [streamOf(), authorization.value];
    if (!isVisible.value) return;
    const ending = new AbortController();
    queueMicrotask(() => void stayConnected(stream, ending.signal));
    return () => ending.abort();
  });
}

async function stayConnected(stream: Stream, ended: AbortSignal): Promise<void> {
  while (!ended.aborted) {
    const problem = await listen(stream, ended).catch((error: unknown) => error);
    if (ended.aborted) return;
    stream.onLost(problem instanceof CallError ? problem.message : 'The server is not responding');
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function listen(stream: Stream, ended: AbortSignal): Promise<void> {
  const { call, query, silenceMs, onConnect, onEvent } = stream;
  const attempt = new AbortController();
  const { signal } = attempt;
  const abort = (): void => attempt.abort();
  ended.addEventListener('abort', abort, { signal });
  let watchdog = setTimeout(abort, silenceMs);
  try {
    const [{ body }] = await Promise.all([request(call, query, { signal }), onConnect?.(signal)]);
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
    let [rest, name] = ['', ''];
    for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
      if (signal.aborted) return;
      clearTimeout(watchdog);
      watchdog = setTimeout(abort, silenceMs);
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
