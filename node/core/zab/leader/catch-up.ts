/** What a leader reports about learners that are catching up, or keep failing to. */
import type { ZabContext } from '../context.ts';
import type { LearnerHandler } from './learner-handler.ts';

/** Most synchronizations end within this time, and are not worth a report. */
export const BRIEF_SYNC_MS = 1000;
/** A learner that has not tried again by then is offline. */
const RETRY_MS_MAX = 10_000;

export const LAGGING = 'too far behind the leader to serve clients';
export const LAGGING_REFUSAL = `This server is ${LAGGING}; try another server.`;

/** Empty if there is nothing to report. */
export function describeCatchUp(
  { nowMs, catchUpFailures }: ZabContext,
  learners: Iterable<LearnerHandler>,
  sid: number,
): string {
  const learner = [...learners].find((it) => it.sid === sid && it.phase === 'syncing');
  const failure = catchUpFailures.get(sid);
  const parts: string[] = [];
  if (learner !== undefined && nowMs - learner.connectedAtMs >= BRIEF_SYNC_MS) {
    const { sentPercent, storedPercent } = learner;
    const snapshot = `copying a snapshot: ${sentPercent} % sent, ${storedPercent} % stored`;
    const diff = `copying the latest transactions: ${storedPercent} %`;
    parts.push(sentPercent === null ? diff : snapshot);
  }
  if (failure !== undefined && (learner !== undefined || nowMs - failure.atMs < RETRY_MS_MAX))
    parts.push(`the last attempt to catch up failed: ${failure.reason}`);
  return parts.join('; ');
}
