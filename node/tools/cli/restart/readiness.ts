/** Asks whether the ensemble can do without this board's server, and whether waiting can help. */
import type { Endpoint } from '../../../client/session/transport.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import type { EnsembleStatus } from '../../../server/ensemble/ensemble-status.ts';
import { querySpare, type SpareAnswer } from '../../../server/ensemble/spare-answer.ts';
import { formatSpareAnswer } from '../spare/spare-text.ts';

export interface Obstacle {
  readonly text: string;
  /** False if only an operator can remove it. */
  readonly mayPass: boolean;
}

/** A voter that has been offline for less may only be rebooting. */
const REBOOT_MS = 60_000;

/** Undefined if the server is safe to take down. `waitedMs` is the time spent on this question. */
export async function findObstacle(
  sid: number,
  hosts: readonly Endpoint[],
  waitedMs: number,
): Promise<Obstacle | undefined> {
  const outcome = await querySpare(String(sid), hosts);
  if (outcome.kind === 'noSuchBoard') {
    if (outcome.hasLeader) return undefined;
    return { text: `no leader confirms that server ${sid} is not a member`, mayPass: true };
  }
  if (outcome.kind !== 'answered')
    return { text: 'no server reports the state of the ensemble', mayPass: true };
  const { answer, status } = outcome;
  if (answer.isSpare) return undefined;
  const text = formatSpareAnswer(answer).replace(/^No\. (.)(.*)\.$/s, (_, first, rest) => {
    return `${first.toLowerCase()}${rest}`;
  });
  return { text, mayPass: mayPass(answer, status, waitedMs) };
}

/** Whether the leader counts this server as serving; undefined if there is no leader. */
export async function isCounted(
  sid: number,
  hosts: readonly Endpoint[],
): Promise<boolean | undefined> {
  const outcome = await querySpare(String(sid), hosts);
  if (outcome.kind !== 'answered' || outcome.answer.leaderSid === null) return undefined;
  return isServingRole(outcome.answer.role);
}

function mayPass(
  { sid, leaderSid, fatalDamage, needed, risks }: SpareAnswer,
  { boards, automaticVoters }: EnsembleStatus,
  waitedMs: number,
): boolean {
  if (fatalDamage !== undefined) return false;
  if (leaderSid === null) return true;
  const others = boards.filter((it) => it.sid !== sid);
  const mayServe = others.filter(
    (it) => it.role !== 'offline' || (it.forMs ?? waitedMs) < REBOOT_MS,
  );
  if (automaticVoters !== undefined && mayServe.length >= 2 && mayServe.some((it) => it.isObserver))
    return true;
  const voters = mayServe.filter((it) => !it.isObserver);
  // With groups and weights, any voter that returns may be the missing one.
  if (needed === null) return waitedMs < REBOOT_MS;
  return voters.length >= needed && (risks === undefined || waitedMs < REBOOT_MS);
}
