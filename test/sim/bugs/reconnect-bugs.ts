/** Bugs that affect a reconnecting client: restored watches and in-flight requests. */
import type { Bug } from './bug.ts';
import { failoverPlan, reconnectPlan } from './narrow.ts';

export const RECONNECT_BUGS: readonly Bug[] = [
  {
    name: 'change-while-away-not-told',
    description: 'a restored watch does not fire for a change that the client missed',
    file: 'core/tree/watches/watches',
    from: 'node.mzxid > relativeZxid',
    to: 'false',
    narrow: reconnectPlan,
    seedsMax: 30,
  },
  {
    name: 'children-while-away-not-told',
    description: 'a restored child watch compares mzxid instead of pzxid',
    file: 'core/tree/watches/watches',
    from: 'node.pzxid > relativeZxid',
    to: 'node.mzxid > relativeZxid',
    narrow: reconnectPlan,
    seedsMax: 30,
  },
  {
    name: 'watch-set-again-told-twice',
    description: 'a restored watch fires for a change that the client has already seen',
    file: 'core/tree/watches/watches',
    from: 'node.mzxid > relativeZxid',
    to: 'node.mzxid >= relativeZxid',
    narrow: reconnectPlan,
    seedsMax: 60,
  },
  {
    name: 'answer-of-the-last-connection',
    description: 'a write on a new connection gets the result of one from the old connection',
    file: 'server/sessions/limits/admission',
    from: 'this.inFlight.orphan(session.id, writes);',
    to: 'for (const { bytes } of writes) this.inFlight.recordEnd(bytes);',
    test: 'unit/server/sessions/election-pause.test',
    seedsMax: 0,
  },
  {
    name: 'doubtful-xids-believed',
    description: 'after a failover, a write is mistaken for an earlier one with the same xid',
    file: 'server/sessions/limits/admission',
    from: 'if (this.inFlight.isOrphan(session.id, cxid))',
    to: 'if (false)',
    test: 'unit/server/sessions/admission.test',
    seedsMax: 0,
  },
  {
    name: 'write-found-and-asked-for-again',
    description: 'writes that the new leader has already committed are resent to it',
    file: 'server/sessions/client-service',
    from: 'if (isAwaited) session.complete(header.cxid, header.zxid, result);',
    to:
      'if (isAwaited && !(this.pause.isActive && header.cxid % 4 === 0))\n      ' +
      'session.complete(header.cxid, header.zxid, result); else if (isAwaited) {}',
    narrow: failoverPlan,
    seedsMax: 40,
  },
];
