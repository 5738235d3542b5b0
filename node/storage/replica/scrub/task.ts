/**
 * Sequential code over the callbacks of disks and timers. Unlike a promise, a task resumes inside
 * the callback, so the simulator controls every interleaving.
 */
import type { Cancel, Timers } from '../../../core/clock.ts';
import { invariant } from '../../../core/invariant.ts';

/** Starts an operation. It may return a function that cancels the operation. */
type Step = (resume: () => void) => Cancel | undefined;

export type Task<T = void> = Generator<Step, T, void>;

/** Runs `task` until it ends or is canceled. */
export function runTask(task: Task): Cancel {
  let isCanceled = false;
  let cancelStep: Cancel | undefined;
  const resume = (): void => {
    if (isCanceled) return;
    const step = task.next();
    // A step that completes synchronously has already started the next one.
    if (step.done !== true) cancelStep = step.value(resume) ?? cancelStep;
  };
  resume();
  return () => {
    isCanceled = true;
    cancelStep?.();
  };
}

/** Calls `start`, and returns the arguments of its callback. */
export function* call<T extends unknown[]>(start: (done: (...result: T) => void) => void): Task<T> {
  const results: T[] = [];
  yield (resume) => {
    start((...result) => {
      results.push(result);
      resume();
    });
    return undefined;
  };
  const [result] = results;
  invariant(result !== undefined, 'a task resumes after its callback');
  return result;
}

export function* sleep(timers: Timers, delayMs: number): Task {
  yield (resume) => timers.after(delayMs, resume);
}
