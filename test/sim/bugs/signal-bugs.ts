/** Bugs in how servers treat a critical reading that all boards share. */
import type { Plan } from '../plan.ts';
import { generateSharedFaultPlan } from '../shared-plans.ts';
import type { Bug } from './bug.ts';

const sharedFaultPlan = ({ seed }: Plan): Plan => generateSharedFaultPlan(seed);

export const SIGNAL_BUGS: readonly Bug[] = [
  {
    name: 'quorum-overrides-a-critical-reading',
    description:
      'a server rejoins with a critical reading because the others have no leader without it',
    file: 'server/runtime/board/rejoin-backoff',
    from: 'if (critical !== undefined) {',
    to: 'if (critical !== undefined && othersHaveLeader() !== false) {',
    narrow: sharedFaultPlan,
    seedsMax: 5,
  },
  {
    name: 'reboot-forgets-a-critical-reading',
    description: 'a server without a recorded fault joins before it has read its sensors',
    file: 'server/runtime/board/board-monitor',
    from: 'halt === null && source?.isClear !== false',
    to: 'halt === null',
    narrow: sharedFaultPlan,
    seedsMax: 5,
  },
];
