/** Runs the web UI's long reads on the same time-slicing scheduler as client reads. */
import type { SlicedWork } from '../../../sessions/sliced-work.ts';

/** Yields the work units done. The tree can change at each yield. */
export type Scan<T> = Generator<number, T>;

/** Approximate work units between two yields. */
export const STEP_UNITS = 2000;
/** Bytes compared or copied per work unit (see `WorkUnits`). */
export const BYTES_PER_UNIT = 32;

/** `size` estimates the total units. `check` runs before each slice and throws to abort. */
export function runScan<T>(
  slices: SlicedWork,
  scan: Scan<T>,
  size: number,
  check: () => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const run = (units: number): boolean => {
      try {
        for (let unitsDone = 0; unitsDone < units; ) {
          const step = unitsDone === 0 ? stepWithCheck(scan, check) : scan.next();
          if (step.done === true) {
            resolve(step.value);
            return true;
          }
          unitsDone += step.value;
        }
        return false;
      } catch (error) {
        reject(error);
        return true;
      }
    };
    slices.add({ remaining: size, blocksApply: false, run });
  });
}

function stepWithCheck<T>(scan: Scan<T>, check: () => void): IteratorResult<number, T> {
  try {
    check();
  } catch (error) {
    // Throw into the generator so that it releases its resources.
    return scan.throw(error);
  }
  return scan.next();
}
