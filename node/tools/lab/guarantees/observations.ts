/** The part of a run that guarantees about faults are checked against. */
import type { RunEvent, TimedRequest } from '../record.ts';
import type { InjectedFault } from '../run/injected-fault.ts';
import type { RunClock } from '../run/run-clock.ts';
import type { Scenario } from '../scenario/scenario.ts';

export interface RunObservations {
  readonly scenario: Pick<Scenario, 'guarantees' | 'layout'>;
  readonly recorder: {
    readonly events: readonly RunEvent[];
    readonly requests: readonly TimedRequest[];
  };
  readonly clock: Pick<RunClock, 'stalledMs'>;
  readonly faults: readonly InjectedFault[];
}

/** The voters at the start of the run. */
export function votersOf({ layout }: RunObservations['scenario']): number[] {
  return layout.boards.flatMap((it, index) => (it.isObserver || it.isSpare ? [] : [index + 1]));
}
