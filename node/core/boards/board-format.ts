/** Formatters shared by `picket status` and the web UI. */
import type { TimeoutStatus } from '../zab/heartbeats.ts';
import type { RenderedRemedy } from './remedy.ts';

export interface Advice extends RenderedRemedy {
  readonly reason: string;
}

/** Formats a duration, for example `40 s`, `12 min`, `3 h` or `2 days`. */
export function formatAge(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  const hours = Math.floor(seconds / 3600);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

export const VOLATILE_VOTER_REASON = 'it votes, but a power loss erases its data';

/** `storage` is, for example, `tmpfs`. */
export function explainVolatileStorage(subject: string, storage: string): Advice {
  return {
    reason: `${subject} is on ${storage}, so a power loss erases what is written there`,
    remedy: 'move it to a disk: see picket help reference/storage#volatile-storage',
  };
}

export function formatVolatileStorage(subject: string, storage: string): string {
  const { reason, remedy } = explainVolatileStorage(subject, storage);
  return `${reason}; ${remedy}`;
}

export function formatHeartbeatTimeout({ timeoutMs, reason }: TimeoutStatus): string {
  return `Heartbeat timeout: ${timeoutMs} ms (${reason}).`;
}

export function toleranceText(failures: number): string {
  if (failures === 0) return 'Tolerates no failures.';
  return `Tolerates ${failures} ${failures === 1 ? 'failure' : 'failures'}.`;
}
