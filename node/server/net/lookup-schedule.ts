/**
 * Decides when a name in use is resolved again, since DHCP may change its address. A lookup can
 * cost a process, so it is rare while nothing suggests a change: a board with a new address loses
 * its links, and connects to every other server again.
 */

import { listInterfaces } from '../../common/names/interfaces.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import { RESOLVE_INTERVAL_MS } from './names.ts';

/** After a start or a change, because DNS may learn of a new address late. */
const FREQUENT_LOOKUPS = 6;
const QUIET_INTERVAL_MS = 300_000;
/** Lets a failover finish first, because starting a process blocks the event loop. */
const AFTER_CHANGE_MS = 1000;

const quietWaiters = new Set<() => void>();
let linkChanges = 0;

/** Call when a link between servers is being replaced. */
export function noteLinkChange(): void {
  linkChanges += 1;
  for (const wake of quietWaiters) wake();
}

export function countLinkChanges(): number {
  return linkChanges;
}

export class LookupSchedule {
  private readonly timers: Timers;
  private networkState = '';
  private frequentLeft = 0;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Call after each lookup. Runs `lookUp` once, when the next one is due. */
  next(hasSucceeded: boolean, lookUp: () => void): Cancel {
    const state = readNetworkState();
    if (!hasSucceeded || state !== this.networkState) this.frequentLeft = FREQUENT_LOOKUPS;
    this.networkState = state;
    if (this.frequentLeft === 0) return this.awaitChange(lookUp);
    this.frequentLeft -= 1;
    return this.timers.after(RESOLVE_INTERVAL_MS, lookUp);
  }

  private awaitChange(lookUp: () => void): Cancel {
    const { timers } = this;
    const dueMs = timers.nowMs() + QUIET_INTERVAL_MS;
    const cancel = (): void => {
      quietWaiters.delete(wake);
      cancelTimer();
    };
    const wake = (): void => {
      cancel();
      cancelTimer = timers.after(AFTER_CHANGE_MS, lookUp);
    };
    // Node.js has no event for a change of the local addresses.
    const poll = (): void => {
      if (timers.nowMs() < dueMs && readNetworkState() === this.networkState) {
        cancelTimer = timers.after(RESOLVE_INTERVAL_MS, poll, 'coarse');
        return;
      }
      quietWaiters.delete(wake);
      lookUp();
    };
    let cancelTimer = timers.after(RESOLVE_INTERVAL_MS, poll, 'coarse');
    quietWaiters.add(wake);
    return cancel;
  }
}

function readNetworkState(): string {
  return [linkChanges, ...listInterfaces().map(({ address }) => address)].join();
}
