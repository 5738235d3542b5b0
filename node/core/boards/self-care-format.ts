/** The texts about damaged data and automatic voters that the commands and the web UI share. */
import { formatAge } from './board-format.ts';
import type { BoardView } from './board-report.ts';
import { formatServers } from './domains.ts';
import type { RestartOutcome, VoterStatus } from './self-care.ts';

export const ROLES_ARE_AUTOMATIC =
  'with picket.voters, the leader may change these roles again; to keep a server an observer, ' +
  'set picket.voters.eligible=false on its board';

/** Returns a sentence without a final period. */
export function formatRestartRisk(sid: number, onRestart: RestartOutcome): string {
  const outcome = onRestart === 'fails' ? 'not return' : 'need a quorum of the others';
  return `server ${sid} has damaged data, and would ${outcome} after a restart`;
}

/** Returns complete sentences. */
export function formatVoterStatus(
  { max, standbys, waitsFor, lastChange }: VoterStatus,
  boards: readonly Pick<BoardView, 'sid' | 'isObserver'>[],
): string[] {
  const voters = formatServers(boards.filter((it) => !it.isObserver).map(({ sid }) => sid));
  const reserve = standbys.length === 0 ? 'none' : formatServers(standbys);
  return [
    `Voters (automatic, up to ${max}): ${voters}. Standbys: ${reserve}.`,
    ...(waitsFor === '' ? [] : [`The next voter change is waiting: ${waitsFor}.`]),
    ...(lastChange ? [`Last change, ${formatAge(lastChange.agoMs)} ago: ${lastChange.text}.`] : []),
  ];
}
