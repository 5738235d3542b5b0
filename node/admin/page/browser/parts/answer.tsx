/** A hook that fetches from the server, and components for its loading and error states. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { authorization, type CallError, get, type Query, revision } from '../api.ts';
import { sentence } from './words.ts';

export interface Answer<T> {
  readonly value?: T;
  readonly error?: CallError;
}

const RETRY_MS = 2000;
/** Transient failures: no response, a proxy error, or a server that is busy or has no quorum. */
const PASSING = [0, 502, 503, 504];

/**
 * Refetches after a login, after `refresh`, when `cause` changes, and after a transient failure.
 * The previous response stays on screen in the meantime.
 */
export function useAnswer<T>(call: string, query: Query = {}, cause?: unknown): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>({});
  const [retries, setRetries] = useState(0);
  useLayoutEffect(() => {
    if (!PASSING.includes(answer.error?.status ?? 200)) return;
    const timer = setTimeout(() => setRetries(retries + 1), RETRY_MS);
    return () => clearTimeout(timer);
  }, [answer]);
  useLayoutEffect(() => {
    const ending = new AbortController();
    const take = (next: Answer<T>): void => {
      if (!ending.signal.aborted) setAnswer(next);
    };
    get<T>(call, query, ending.signal).then(
      (value) => take({ value }),
      (error) => take({ error }),
    );
    return () => ending.abort();
  }, [call, JSON.stringify(query), cause, retries, authorization.value, revision.value]);
  return answer;
}

interface ShownProps<T> {
  readonly answer: Answer<T>;
  readonly children: (value: T) => ComponentChildren;
}

export function Shown<T>({ answer: { value, error }, children }: ShownProps<T>): ComponentChildren {
  if (error !== undefined) return <Problem error={error} />;
  return value === undefined ? <p class="empty late">Loading…</p> : children(value);
}

export function Problem({ error }: { readonly error: Error }): VNode {
  return (
    <p class="note warn" role="alert">
      {sentence(error.message)}
    </p>
  );
}
