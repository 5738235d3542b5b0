/**
 * Repeats `picket log verify` until its result is stable. A running server deletes and recycles
 * files while they are being read. That can look like damage, but never the same damage twice, so
 * damage is reported only when two consecutive passes agree.
 */
import { errorCode } from '../../core/system-error.ts';
import type { DataReport } from './verify.ts';

/** Returns null if `isLate` returns true before two passes agree. */
export function stableReport(read: () => DataReport, isLate: () => boolean): DataReport | null {
  let before = '';
  do {
    let found: string;
    try {
      const report = read();
      found = damageIn(report);
      if (found === '' || found === before) return report;
    } catch (error) {
      found = String(error);
      if (errorCode(error) !== 'ENOENT' || found === before) throw error;
    }
    before = found;
  } while (!isLate());
  return null;
}

function damageIn({ state, problem, files }: DataReport): string {
  if (state !== 'damaged') return '';
  return JSON.stringify([problem, files.filter((file) => file.state === 'damaged')]);
}
