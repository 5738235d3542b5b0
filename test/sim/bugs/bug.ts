/** A seeded bug: a text replacement in a source file. Finding it proves that a checker can fail. */
import type { Plan } from '../plan.ts';

export interface Patch {
  /** Relative to node/, without `.ts`. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly from: string;
  readonly to: string;
}

export interface Bug extends Patch {
  readonly name: string;
  /** The resulting misbehavior, in one line. */
  readonly description: string;
  /** Disables other safeguards that would otherwise mask the bug. */
  readonly extraPatch?: Patch | readonly Patch[];
  /** The bug must be found within this many seeds; 0 if only `test` finds it. */
  readonly seedsMax: number;
  /** The test that finds it, relative to test/ and without `.ts`. */
  readonly test?: string;
  /** Narrows a seed's random plan to the conditions that trigger the bug. */
  readonly narrow?: (plan: Plan) => Plan;
}
