/** Bugs in failure detection between servers, and in detecting duplicate servers. */
import type { LinkFault } from '../link-faults.ts';
import { generateLinkPlan } from '../link-plans.ts';
import type { Plan } from '../plan.ts';
import { generateRouterPlan } from '../repeat-plans.ts';
import type { Bug, Patch } from './bug.ts';

function only(kind: LinkFault['kind']): (plan: Plan) => Plan {
  return ({ seed }) => generateLinkPlan(seed, 30_000, [kind]);
}

const NEVER_SUSPENDED: Patch = {
  file: 'core/zab/election/undialable-leaders',
  from: 'failures.count >= FAILURES_MIN || isConclusive',
  to: 'false',
};

export const LINK_BUGS: readonly Bug[] = [
  {
    name: 'open-socket-trusted',
    description: 'a silent election connection is never replaced',
    file: 'server/net/peer/election-port',
    from: 'slot.link.check(mayPing) <= Math.round(limitMs / intervalMs)',
    to: 'true',
    seedsMax: 10,
    narrow: only('outage'),
  },
  {
    name: 'elected-leader-gets-init-limit',
    description: 'followers wait until initLimit for a leader that freezes before it serves',
    file: 'core/zab/heartbeats',
    from: 'if (intervalMs === 0 || this.config.heartbeatMs === 0)',
    to: 'if (true)',
    seedsMax: 10,
    narrow: only('freezeLeader'),
  },
  {
    name: 'silent-leader-followed-for-ever',
    description: 'a learner never times out on an unresponsive leader',
    file: 'core/zab/learner/leader-monitor',
    from: 'if (nowMs - this.sinceMs <= limitMs)',
    to: 'this.sinceMs = nowMs; if (true)',
    seedsMax: 10,
    narrow: only('freezeLeader'),
  },
  {
    name: 'dead-link-taken-for-a-pause',
    description: 'an observer waits for syncLimit on a connection that has died silently',
    file: 'core/zab/peer',
    from: 'this.learner?.monitor.deadLink.answered(input.sid, input.shortestSessionMs)',
    to: 'undefined',
    seedsMax: 10,
    narrow: ({ seed }) => generateRouterPlan(seed, 20_000),
  },
  {
    name: 'frozen-follower-holds-its-leader',
    description:
      'an elected leader waits for a frozen follower while another voter looks for a leader',
    file: 'core/zab/leader/leader-heartbeat',
    from: 'if (this.looking.size === 0)',
    to: 'if (true)',
    seedsMax: 15,
    narrow: only('freezeFollower'),
  },
  {
    name: 'undialable-leader-reelected',
    description: 'a server whose quorum port is blocked wins every election',
    ...NEVER_SUSPENDED,
    seedsMax: 50,
    narrow: only('blockPort'),
  },
  {
    name: 'copy-is-elected',
    description: 'a server that is unreachable at its configured address is elected repeatedly',
    file: 'server/net/peer/election-port',
    from: 'slot.cancelRecheck !== null && vote.leader === slot.sid',
    to: 'false',
    extraPatch: NEVER_SUSPENDED,
    seedsMax: 30,
    narrow: only('clone'),
  },
  {
    name: 'any-address-is-believed',
    description: 'a copy of a server is accepted as the original',
    file: 'server/net/peer/election-identity',
    from: 'return source === host || source === this.resolvedAddresses.get(sid);',
    to: 'return true;',
    seedsMax: 5,
    narrow: only('clone'),
  },
];
