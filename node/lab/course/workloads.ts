/** The course workloads that a scenario can select. */
import type { Workload } from '../workload.ts';
import { DIGESTS } from './digests.ts';
import { ELECTION } from './election.ts';
import { GENERALS } from './generals.ts';
import { QUORUM } from './quorum.ts';
import { REGISTRY } from './registry.ts';
import { STATE_MACHINE } from './state-machine.ts';
import { VECTOR } from './vector.ts';

export const COURSE_WORKLOADS: readonly Workload[] = [
  VECTOR,
  STATE_MACHINE,
  QUORUM,
  ELECTION,
  GENERALS,
  DIGESTS,
  REGISTRY,
];
