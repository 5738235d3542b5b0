/** Bugs in the confirmation of a client's sync or renewal. */

import { generateLeasePlan } from '../lease-plans.ts';
import type { Plan } from '../plan.ts';
import { generateSyncPlan } from '../sync-plans.ts';
import type { Bug } from './bug.ts';
import { faultFreePlan } from './narrow.ts';

const deposedLeader = ({ seed }: Plan): Plan => generateSyncPlan(seed, 15_000);

export const SYNC_REQUEST_BUGS: readonly Bug[] = [
  {
    name: 'sync-not-confirmed',
    description: 'the leader answers a sync without asking a quorum',
    file: 'core/zab/leader/pending-syncs',
    from: 'if (round <= this.confirmedRound)',
    to: 'if (true)',
    narrow: deposedLeader,
    seedsMax: 10,
  },
  {
    name: 'earlier-ping-confirms-sync',
    description: 'the answer to a ping that was sent before a sync confirms it',
    file: 'core/zab/leader/pending-syncs',
    from: 'Math.max(handler.answeredRound, round)',
    to: 'this.wantedRound',
    narrow: deposedLeader,
    seedsMax: 20,
  },
  {
    name: 'write-overtakes-sync',
    description: 'a later write is committed while a sync waits for its confirmation',
    file: 'core/zab/leader/pending-syncs',
    from: 'return this.waiting.head?.zxid ?? Number.POSITIVE_INFINITY;',
    to:
      'const zxid = this.waiting.head?.zxid; ' +
      'return zxid > this.ctx.history.committed ? zxid : Infinity;',
    narrow: faultFreePlan,
    seedsMax: 20,
  },
  {
    name: 'sync-of-expired-session-confirmed',
    description: 'a sync is answered while the expiry of its session is queued',
    file: 'server/proposals/leader-service',
    from: 'this.closeIfExpired(session);\n',
    to: '\n',
    test: 'scenario/sessions.test',
    seedsMax: 0,
  },
  {
    name: 'renewal-not-confirmed',
    description: 'the leader confirms a renewal without asking a quorum',
    file: 'core/zab/leader/pending-syncs',
    from: 'it && this.isConfirmed(it.round)',
    to: 'it',
    narrow: ({ seed }) => generateLeasePlan(seed, 18_000),
    seedsMax: 20,
  },
  {
    name: 'renewal-overtakes-expiry',
    description: 'a session is renewed while its expiry waits for the disks',
    file: 'server/proposals/leader-sessions',
    from: 'has(session) && this.touch(session)',
    to: 'has(session) && (this.touch(session), true)',
    test: 'unit/server/proposals/leader-sessions.test',
    seedsMax: 0,
  },
  {
    name: 'new-leader-shortens-sessions',
    description: 'a new leader does not give sessions their full timeout',
    file: 'server/proposals/leader-sessions',
    from: 'this.tracker.track(id, timeoutMs, nowMs);',
    to: 'this.tracker.track(id, timeoutMs, nowMs - timeoutMs);',
    narrow: deposedLeader,
    seedsMax: 20,
  },
];
