/** Long reads of the page, done in the same slices as those of clients. */
import type { SlicedWork } from '../../../sessions/sliced-work.ts';

/** Yields the units of work that it has done. The tree may change at each yield. */
export type Scan<T> = Generator<number, T>;

/** How much a scan does between two yields, about. */
export const STEP_UNITS = 2000;
/** To compare or copy so many bytes is one of `WorkUnits`. */
export const BYTES_A_UNIT = 32;

/** `size` guesses all units. `check` runs before each slice, and ends the scan by throwing. */
export function runScan<T>(
  slices: SlicedWork,
  scan: Scan<T>,
  size: number,
  check: () => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const run = (units: number): boolean => {
      try {
        for (let done = 0; done < units; ) {
          const step = done === 0 ? checkedStep(scan, check) : scan.next();
          if (step.done === true) {
            resolve(step.value);
            return true;
          }
          done += step.value;
        }
        return false;
      } catch (error) {
        reject(error);
        return true;
      }
    };
    slices.add({ remaining: size, isBoundToState: false, run });
  });
}

function checkedStep<T>(scan: Scan<T>, check: () => void): IteratorResult<number, T> {
  try {
    check();
  } catch (error) {
    // Thrown within the scan, so that it closes what it holds.
    return scan.throw(error);
  }
  return scan.next();
}
