/** Signals that only a running server measures: its longest event-loop pause and journal flush. */
import { known, type SourceLookup, unsupported } from './source.ts';

/** The maximum latency since the last call. Includes unfinished operations to detect hung disks. */
export type MaxLatencyReader = () => number;

export function findLatencySource(longestMs: MaxLatencyReader | undefined): SourceLookup {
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
