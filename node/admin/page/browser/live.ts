/** What the peer says by itself, as signals: its boards, and what changes where the reader is. */
import { batch, signal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import type { Boards, Live, LiveZnode, Me } from '../answers.ts';
import { get, me, revision } from './api.ts';
import { follow } from './stream.ts';

/** The peer sends its boards every five seconds. */
const SILENCE_MS = 12_000;
const MARKS_MAX = 1000;

export const boards = signal<Boards | null>(null);
/** Why nothing is heard of the peer; null while it answers. */
export const outage = signal<string | null>(null);
export const eventSerial = signal(0);
/** The state of the znode that `useLive` names; null until the peer has said. */
export const liveZnode = signal<LiveZnode | null>(null);
/** Paths at or below that znode which have changed since the screen was read. */
export const changedPaths = signal<readonly string[]>([]);

/** The id of the newest change there, even if it came while the tab was hidden. */
export const newestChange = signal<string | null>(null);

const livePath = signal<string | null>(null);

/** Hears the changes at and below `path` while the component is shown. */
export function useLive(path: string): void {
  useLayoutEffect(() => {
    livePath.value = path;
    return () => {
      livePath.value = null;
    };
  }, [path]);
}

export function startLive(): void {
  follow(() => {
    // The stream begins anew with each reading of the screen, so it tells only what that lacks.
    const [path] = [livePath.value, revision.value];
    liveZnode.value = null;
    newestChange.value = null;
    changedPaths.value = [];
    return {
      call: 'live',
      query: path === null ? {} : { path },
      silenceMs: SILENCE_MS,
      onConnect: async (signal) => {
        me.value = await get<Me>('me', {}, signal);
      },
      onEvent: (_name, json) => take(JSON.parse(json)),
      onLost: (why) => {
        outage.value = why;
      },
    };
  });
}

function take(message: Live): void {
  batch(() => {
    outage.value = null;
    if (message.boards !== undefined) boards.value = message.boards;
    if (message.events !== undefined) eventSerial.value = message.events;
    if (message.znode !== undefined) liveZnode.value = message.znode;
    if (message.newest !== undefined) newestChange.value = message.newest;
    if (message.paths === undefined) return;
    const paths = new Set([...message.paths, ...changedPaths.value]);
    changedPaths.value = [...paths].slice(0, MARKS_MAX);
  });
}
