/** Bugs in how servers distinguish their ensemble's data from foreign or stale data. */
import { generateIdentityPlan } from '../foreign-data.ts';
import type { Plan } from '../plan.ts';
import type { Bug } from './bug.ts';

const narrow = ({ seed }: Plan): Plan => generateIdentityPlan(seed);

export const IDENTITY_BUGS: readonly Bug[] = [
  {
    name: 'foreign-card-admitted',
    description: 'a server votes with servers of another ensemble',
    file: 'core/zab/identity',
    from: '|| one.id === other.id',
    to: '|| true',
    narrow,
    seedsMax: 10,
  },
  {
    name: 'id-settled-without-quorum',
    description: 'a leader settles the ensemble id before a quorum has stored it',
    file: 'core/zab/leader/id-agreement',
    from: ' || !this.isQuorum(this.storedBy)',
    to: '',
    narrow,
    seedsMax: 5,
  },
  {
    name: 'provisional-id-ignored',
    description: 'a leader proposes a new id although a voter reports a provisional one',
    file: 'core/zab/leader/id-agreement',
    from: 'latest?.id ?? config.newEnsembleId',
    to: 'config.newEnsembleId',
    narrow,
    seedsMax: 10,
  },
  {
    name: 'oldest-provisional-id-wins',
    description: 'a leader proposes the provisional id of the earliest epoch',
    file: 'core/zab/leader/id-agreement',
    from: 'b.epoch - a.epoch',
    to: 'a.epoch - b.epoch',
    test: 'unit/core/zab/identity.slow',
    seedsMax: 0,
  },
  {
    name: 'rolled-back-server-counts-for-the-id',
    description: 'a leader assumes that a server that cannot report an id has none',
    file: 'core/zab/leader/id-agreement',
    from: 'isVoter && handler.ensemble !== undefined',
    to: 'isVoter',
    test: 'unit/core/zab/identity.slow',
    seedsMax: 0,
  },
  {
    name: 'newcomer-deposes-leader',
    description: 'data without an id and with a later epoch deposes a leader that has a quorum',
    file: 'core/zab/leader/leader',
    from: 'handler.isAhead = this.isAhead(info);',
    to: '',
    test: 'sim/foreign-data.slow',
    seedsMax: 0,
  },
  {
    name: 'members-elect-an-outsider',
    description: 'a quorum that shares an id elects a server without one',
    file: 'core/zab/election/affiliations',
    from: ' && !this.hasQuorumWithSameId',
    to: ' || !this.isForeign(sid)',
    test: 'sim/foreign-data.slow',
    seedsMax: 0,
  },
  {
    name: 'lost-writes-overwritten',
    description:
      'a snapshot overwrites acknowledged writes that a quorum with a stale card has lost',
    file: 'core/zab/leader/leader',
    from: '!this.refuseLostWrites(handler)',
    to: 'true',
    test: 'sim/foreign-data.slow',
    seedsMax: 0,
  },
];
