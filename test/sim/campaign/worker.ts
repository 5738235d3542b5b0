/** A worker process that runs plans one at a time until its parent disconnects. */
import type { Plan } from '../plan.ts';
import { runToVerdict } from './verdict.ts';

export interface Job {
  readonly plan: Plan;
  readonly linesMax: number;
}

process.on('message', ({ plan, linesMax }: Job) => {
  // An error that escapes `run` is a simulator bug: the worker exits and the parent reports it.
  void runToVerdict(plan, linesMax).then((verdict) => process.send?.(verdict));
});
