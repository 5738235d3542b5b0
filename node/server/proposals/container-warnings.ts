/** Warns when a value is deleted with a container. Clients cannot see that a znode is one. */
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { ownerKind } from '../../core/tree/owner.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import { LogLimiter } from '../net/log-limiter.ts';

export function createContainerWarner(timers: Timers, log: Log): (node?: Znode) => void {
  const limiter = new LogLimiter(timers);
  return (node) => {
    if (node === undefined || ownerKind(node.ephemeralOwner) !== 'container') return;
    // At version 0, the data is from the creator, who chose a container.
    if (node.version === 0 || !node.dataView?.length || node.numChildren > 0) return;
    const hidden = limiter.admit('');
    if (hidden === null) return;
    const { path } = node;
    const remedy = 'to keep a value, create the znode before a lock or another recipe does';
    log.warn(`deleting the childless container ${path} and its value; ${remedy}`, { path, hidden });
  };
}
