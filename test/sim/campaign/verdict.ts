/** The result of one run, in a form that a worker process can send to its parent. */
import type { Plan } from '../plan.ts';
import { type RunResult, run } from '../run.ts';

export interface Verdict {
  /** Null if the run passed. */
  readonly violation: { readonly rule: string; readonly text: string } | null;
  readonly hash: number;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly committed: number;
  /** Number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Coverage counts: see checkers/coverage.ts. */
  readonly sightings: Readonly<Record<string, number>>;
  /** The last lines of the trace. */
  readonly trace: readonly string[];
}

export async function runToVerdict(plan: Plan, linesMax: number): Promise<Verdict> {
  return asVerdict(await run(plan, { linesMax }));
}

export function asVerdict({ violation, faults, sightings, ...rest }: RunResult): Verdict {
  return {
    ...rest,
    sightings: Object.fromEntries(sightings),
    violation: violation === null ? null : { rule: violation.rule, text: violation.message },
    faults: Object.fromEntries(faults),
  };
}
