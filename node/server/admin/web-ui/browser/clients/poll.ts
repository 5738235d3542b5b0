/** Polls an API route. Locks and sessions need this: they have no single subtree to stream. */
import { useEffect, useState } from 'preact/hooks';
import type { Query } from '../api.ts';
import { type FetchResult, useFetch } from '../parts/fetch.tsx';

const POLL_MS = 1500;

/** Like `useFetch`, but repeats the request while `isActive` accepts the last result. */
export function usePoll<T>(
  route: string,
  query: Query,
  isActive: (result: FetchResult<T>) => boolean = () => true,
  refetchKey = '',
): FetchResult<T> {
  const [polls, setPolls] = useState(0);
  const result = useFetch<T>(route, query, `${polls} ${refetchKey}`);
  useEffect(() => {
    if ((result.value ?? result.error) === undefined || !isActive(result)) return;
    let frame = 0;
    // A hidden tab gets no animation frames, so it stops polling until it is visible again.
    const timer = setTimeout(() => {
      frame = requestAnimationFrame(() => setPolls((count) => count + 1));
    }, POLL_MS);
    return () => {
      clearTimeout(timer);
      cancelAnimationFrame(frame);
    };
  }, [result]);
  return result;
}
