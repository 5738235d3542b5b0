/** Signals that only a running server measures: its longest event-loop pause and journal flush. */
import { known, type SourceLookup, unsupported } from './source.ts';

/**
 * Returns the longest duration since the previous call. An operation in progress counts too, or a
 * disk that never responds would look healthy.
 */
export type LongestMs = () => number;

export function findLatencySource(longestMs: LongestMs | undefined): SourceLookup {
  if (longestMs === undefined) return unsupported('only a running server measures it');
  return {
    intervalMs: 0,
    isInProcess: true,
    read: async () => {
      const ms = longestMs();
      return known(ms, `${Math.round(ms)} ms`);
    },
  };
}
