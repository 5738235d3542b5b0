/** Bugs in how servers treat a critical reading that all boards share. */
import type { Plan } from '../plan.ts';
import { sharedPlanOf } from '../shared-plans.ts';
import type { Bug } from './bug.ts';

const shared = ({ seed }: Plan): Plan => sharedPlanOf(seed);

export const SIGNAL_BUGS: readonly Bug[] = [
  {
    name: 'quorum-overrides-a-critical-reading',
    what: 'a server rejoins with a critical reading because the others have no leader without it',
    file: 'runtime/board/rejoin-backoff',
    from: 'if (critical !== undefined) {',
    to: 'if (critical !== undefined && othersLead() !== false) {',
    narrow: shared,
    seedsMax: 5,
  },
  {
    name: 'reboot-forgets-a-critical-reading',
    what: 'a server without a recorded fault joins before it has read its sensors',
    file: 'runtime/board/board-monitor',
    from: 'stop === null && source?.isClear !== false',
    to: 'stop === null',
    narrow: shared,
    seedsMax: 5,
  },
];
