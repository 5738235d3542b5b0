/** The Follow switch. While it is on, the tree view reloads what the server reports as changed. */
import { signal } from '@preact/signals';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Query, storage } from '../api.ts';
import { type FetchResult, useFetch } from '../parts/fetch.tsx';

const FOLLOW_KEY = 'picket follow';
/** A reload waits 1 ms per this many children, because the server scans them all for each page. */
const CHILDREN_PER_MS = 20;

export const isFollowing = signal(storage()?.getItem(FOLLOW_KEY) === 'true');

export function FollowSwitch(): VNode {
  const toggle = (): void => {
    isFollowing.value = !isFollowing.value;
    storage()?.setItem(FOLLOW_KEY, String(isFollowing.value));
  };
  return (
    <button
      type="button"
      class="switch"
      role="switch"
      aria-checked={isFollowing.value}
      title="Update values and children as they change"
      onClick={toggle}
    >
      Follow
    </button>
  );
}

/**
 * Like `useFetch`, but while Follow is on, it refetches when `changeKey` changes. It first lets the
 * running request finish; otherwise every request to a slow server would be aborted. A change of
 * `isForbidden` always refetches, to remove content from the screen as soon as read permission is
 * lost.
 */
export function useFollowed<T extends { readonly count?: number; readonly path?: string }>(
  route: string,
  query: Query,
  changeKey: unknown,
  isForbidden: boolean,
): FetchResult<T> {
  const [last, setLast] = useState({ changeKey, serial: 0, replaces: {} });
  const result = useFetch<T>(route, query, `${isForbidden} ${last.serial}`);
  const isLoading = result === last.replaces || (result.value ?? result.error) === undefined;
  const isDue = isFollowing.value && changeKey !== last.changeKey && !isLoading;
  useEffect(() => {
    if (!isDue) return;
    const refetch = (): void => setLast({ changeKey, serial: last.serial + 1, replaces: result });
    const timer = setTimeout(refetch, (result.value?.count ?? 0) / CHILDREN_PER_MS);
    return () => clearTimeout(timer);
  }, [isDue, result]);
  return result;
}
