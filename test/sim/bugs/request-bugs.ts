/** Bugs in the leader's preparation of requests and in the tree. */
import type { Bug } from './bug.ts';

export const REQUEST_BUGS: readonly Bug[] = [
  {
    name: 'requests-prepared-against-the-past',
    description: 'requests are validated without the proposed but unapplied changes',
    file: 'core/request/overlay',
    from: 'if (pending !== undefined) return pending.view;',
    to: '',
    seedsMax: 60,
  },
  {
    name: 'failed-multi-leaves-traces',
    description: 'a failed multi is not rolled back, which affects later requests',
    file: 'core/request/multi',
    from: 'overlay.rollback(mark);\n      return buildFailedMulti(',
    to: 'return buildFailedMulti(',
    seedsMax: 60,
  },
];
