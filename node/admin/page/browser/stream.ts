/**
 * Server-sent events from the peer, read with `fetch` because `EventSource` cannot send a login. A
 * hidden tab has no stream, because a browser opens only six connections to a host.
 */
import { effect, signal } from '@preact/signals';
import { authorization, CallError, type Query, request } from './api.ts';

const RETRY_MS = 2000;

export interface Stream {
  readonly call: string;
  readonly query: Query;
  /** After so long without a byte it counts as lost: a board without power closes nothing. */
  readonly silenceMs: number;
  readonly onConnect?: (signal: AbortSignal) => Promise<void>;
  readonly onEvent: (name: string, json: string) => void;
  readonly onLost: (why: string) => void;
}

const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => {
  isVisible.value = !document.hidden;
});

/** Begins anew after a login, and when a signal changes that `streamOf` reads. Returns its end. */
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
    stream.onLost(problem instanceof CallError ? problem.message : 'The server does not answer');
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
