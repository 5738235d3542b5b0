/**
 * Aggregates refused logins and connections. Anyone on the network can cause them, so each cause
 * has its own bounded list of sources, and a flood with one cause cannot evict those of another.
 */
import type { RefusalCause, RefusedAttempt } from '../../../core/log-sink.ts';
import type { RefusalGroup, RefusalSource } from './peer-event.ts';

/** Addresses and users kept for each cause. */
const SOURCES_MAX = 20;
const USER_CHARS_MAX = 64;
const REASON_CHARS_MAX = 300;

interface Group {
  readonly firstMs: number;
  timeMs: number;
  count: number;
  /** The least recently refused first. */
  readonly sources: Map<string, RefusalSource>;
}

export class RefusalCounts {
  private readonly groups = new Map<RefusalCause, Group>();

  add(attempt: RefusedAttempt, timeMs: number): void {
    const { cause, address } = attempt;
    const group = this.groups.get(cause) ?? {
      firstMs: timeMs,
      timeMs,
      count: 0,
      sources: new Map(),
    };
    this.groups.set(cause, group);
    group.timeMs = timeMs;
    group.count += 1;
    const user = attempt.user === undefined ? null : truncate(attempt.user, USER_CHARS_MAX);
    const reason = truncate(attempt.reason, REASON_CHARS_MAX);
    const key = JSON.stringify([address, user, reason.replace(/\d+/g, '#')]);
    const { sources } = group;
    const count = (sources.get(key)?.count ?? 0) + 1;
    sources.delete(key);
    sources.set(key, { address, user, reason, count, timeMs });
    const [oldest = ''] = sources.keys();
    if (sources.size > SOURCES_MAX) sources.delete(oldest);
  }

  /** Sources reveal user names and addresses, so include them only for a logged-in caller. */
  newestFirst(includeSources: boolean): RefusalGroup[] {
    const groups = Array.from(this.groups, ([cause, { sources, ...totals }]) => {
      return {
        cause,
        ...totals,
        ...(includeSources && { sources: [...sources.values()].reverse() }),
      };
    });
    return groups.sort((a, b) => b.timeMs - a.timeMs);
  }
}

/** Returns a copy: a slice would keep the whole string in memory, which may include a password. */
function truncate(text: string, charsMax: number): string {
  return Buffer.from(text.slice(0, charsMax)).toString();
}
