/** Bugs that take a slow link or card for a dead one, or that tolerate it for too long. */
import { generateSlowPlan } from '../link-plans.ts';
import { generateUplinkPlan } from '../observer-plans.ts';
import type { SLOW_KINDS } from '../slow-faults.ts';
import { inEpisode } from './application-bugs.ts';
import type { Bug } from './bug.ts';

function only(kind: (typeof SLOW_KINDS)[number]): Pick<Bug, 'narrow' | 'seedsMax'> {
  return { seedsMax: 5, narrow: ({ seed }) => generateSlowPlan(seed, 30_000, kind) };
}

export const SLOW_BUGS: readonly Bug[] = [
  {
    name: 'timeout-never-grows',
    description: 'jitter causes one election after another',
    file: 'core/zab/adaptive-timeout',
    from: 'if (silenceMs > this.maxMs(nowMs))',
    to: 'if (true)',
    ...only('jitter'),
  },
  {
    name: 'false-alarms-ignored',
    description: 'every pause of the leader causes an election',
    file: 'core/zab/heartbeats',
    from: 'suspect !== undefined && suspect.boot === boot',
    to: 'false',
    ...only('pauses'),
  },
  {
    name: 'observer-never-relaxed',
    description: 'an observer stops serving whenever its uplink pauses',
    file: 'core/zab/learner/leader-monitor',
    from: 'this.isRelaxed ? syncLimitMs',
    to: 'false ? syncLimitMs',
    seedsMax: 10,
    narrow: ({ seed }) => generateUplinkPlan(seed, 30_000),
  },
  {
    name: 'leader-resigns-for-nobody',
    description: 'a leader resigns although the cards of its followers are stalled too',
    file: 'core/zab/leader/journal-stall',
    from: 'this.neededAtMs = nowMs;',
    to: ';',
    ...only('busyCards'),
  },
  {
    name: 'common-stall-counts-as-lag',
    description: 'a follower loses its clients because its card stalled just before all others',
    file: 'core/zab/leader/learner-lag',
    from: 'if (!this.isQuorumStalled)',
    to: 'if (true)',
    seedsMax: 0,
    test: 'unit/core/zab/leader-broadcast.test',
  },
  {
    name: 'lagging-learner-keeps-its-clients',
    description: 'a learner keeps its clients however far it is behind the quorum',
    file: 'core/zab/leader/learner-lag',
    from: 'if (provenMs - missingSinceMs >= ctx.syncLimitMs)',
    to: 'if (false)',
    // On a slow link, the learner also fails to renew its sessions, and so closes them.
    extraPatch: {
      file: 'server/sessions/expiry-guard',
      from: 'upstream?.confirmTouch?.(this) !== true',
      to: 'true',
    },
    ...inEpisode('slowLink', 20),
  },
];
