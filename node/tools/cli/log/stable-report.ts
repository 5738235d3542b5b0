/**
 * Repeats `picket log verify` until its result is stable. A running server deletes and recycles
 * files while they are being read. That can look like damage, but never the same damage twice, so
 * damage is reported only when two consecutive passes agree.
 */
import { errorCode } from '../../../core/system-error.ts';
import type { DataReport } from './verify.ts';

/** Returns null if `isTimedOut` returns true before two passes agree. */
export function readStableReport(
  read: () => DataReport,
  isTimedOut: () => boolean,
): DataReport | null {
  let previousDamage = '';
  do {
    let damage: string;
    try {
      const report = read();
      damage = summarizeDamage(report);
      if (damage === '' || damage === previousDamage) return report;
    } catch (error) {
      damage = String(error);
      if (errorCode(error) !== 'ENOENT' || damage === previousDamage) throw error;
    }
    previousDamage = damage;
  } while (!isTimedOut());
  return null;
}

function summarizeDamage({ state, problem, files }: DataReport): string {
  if (state !== 'damaged') return '';
  return JSON.stringify([problem, files.filter((file) => file.state === 'damaged')]);
}
