/**
 * Expands a scenario's steps into a flat plan and resolves its random choices. The same seed always
 * gives the same plan, but the servers' behavior still varies between runs.
 */
import { Prng } from '../../../core/prng.ts';
import type { Action, Step } from './scenario.ts';

export interface PlannedStep {
  readonly action: Action;
  /** How long to wait, or how long the fault lasts. */
  readonly ms: number | undefined;
  /** Seeds the choice of "a follower" and "any board" when the step executes. */
  readonly seed: number;
  /** Inside `for each board`, the board that "that board" refers to. */
  readonly board: number | undefined;
}

export function expandSteps(
  steps: readonly Step[],
  sids: readonly number[],
  seed: number,
): PlannedStep[] {
  const prng = new Prng(seed);
  const expand = (block: readonly Step[], board?: number): PlannedStep[] =>
    block.flatMap((step) => {
      switch (step.type) {
        case 'repeat':
          return Array.from({ length: step.times }, () => expand(step.steps, board)).flat();
        case 'for each board':
          return sids.flatMap((sid) => expand(step.steps, sid));
        case 'one of':
          return expand([prng.pick(step.steps)], board);
        default: {
          const time = 'time' in step ? step.time : undefined;
          const ms = time && time.minMs + prng.below(time.maxMs - time.minMs + 1);
          return [{ action: step, ms, seed: prng.next(), board }];
        }
      }
    });
  return expand(steps);
}

/** Upper bounds for the number of steps and their total duration, for any seed. */
export function estimatePlanSize(
  steps: readonly Step[],
  boards: number,
): { count: number; ms: number } {
  const size = { count: 0, ms: 0 };
  for (const step of steps) {
    if (!('steps' in step)) {
      size.count += 1;
      size.ms += 'time' in step ? step.time.maxMs : 0;
      continue;
    }
    const choices = step.type === 'one of' ? step.steps.map((one) => [one]) : [step.steps];
    const sizes = choices.map((choice) => estimatePlanSize(choice, boards));
    const times = step.type === 'repeat' ? step.times : step.type === 'one of' ? 1 : boards;
    size.count += Math.max(1, ...sizes.map(({ count }) => times * count));
    size.ms += times * Math.max(0, ...sizes.map(({ ms }) => ms));
  }
  return size;
}
