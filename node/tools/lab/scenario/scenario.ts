/** A parsed scenario. Targets such as "the leader" and time ranges are not resolved yet. */
import type { Layout } from '../boards/boards.ts';
import type { Fault } from '../boards/faults.ts';
import type { Workload } from '../workload.ts';
import type { Target } from './targets.ts';
import type { TimeRange } from './times.ts';

export const MINUTES_MAX = 30;
export const OPEN_STEP = 'let anyone pull any plug';

export interface Scenario {
  readonly name: string;
  readonly title: string;
  /** The introduction that the terminal and the report show. */
  readonly lesson: string;
  readonly text: string;
  /** About doubtful settings. They are allowed, because a scenario may show their effect. */
  readonly warnings: readonly string[];
  /** Has no boards if the workload is a simulation without servers: see `Workload.isModel`. */
  readonly layout: Layout;
  readonly clients: number;
  readonly workload: Workload;
  /** Injected before the servers start. */
  readonly initialFaults: readonly FaultStep[];
  readonly steps: readonly Step[];
  /** Its only step is `OPEN_STEP`: people cause the faults, and end the run. */
  readonly isOpenEnded: boolean;
  readonly guarantees: readonly {
    /** The guarantee, as written in the scenario file. */
    readonly promise: string;
    readonly expected: 'held' | 'broken';
  }[];
}

export type Step =
  | Action
  | { readonly type: 'repeat'; readonly times: number; readonly steps: readonly Step[] }
  | { readonly type: 'for each board' | 'one of'; readonly steps: readonly Step[] };

/** A step that consists of one sentence. */
export type Action =
  | FaultStep
  | ReplaceStep
  | { readonly type: 'grow'; readonly sentence: string; readonly bytes: number }
  | {
      readonly type: 'wait' | typeof OPEN_STEP;
      readonly sentence: string;
      readonly time: TimeRange;
    }
  | { readonly type: FixedSentence | 'workload'; readonly sentence: string };

export const FIXED_SENTENCES = [
  'wait for a leader',
  'wait for all boards',
  'wait for a voter change',
  'wait for the data repair',
  'repair everything',
  'repair any fault',
  'repair the last fault',
  'correct the server lists',
] as const;
export type FixedSentence = (typeof FIXED_SENTENCES)[number];

export interface ReplaceStep {
  readonly type: 'replace';
  readonly sentence: string;
  readonly target: Target;
  readonly spare: number;
}

export interface FaultStep {
  readonly type: 'fault';
  readonly sentence: string;
  readonly target: Target;
  /** The other side of a network cut; empty for other faults. */
  readonly other: Target;
  readonly createFault: (sids: readonly number[], others: readonly number[]) => Fault;
  /** Without a duration, the fault lasts until all faults are repaired. */
  readonly time?: TimeRange;
}
