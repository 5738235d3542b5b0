/** Maps board and ensemble health to a color and a label. */
import { type BoardView, isServingRole } from '../../../../core/boards/board-report.ts';
import { formatServers } from '../../../../core/boards/domains.ts';
import type { BoardsResponse } from '../../api-types.ts';
import { pluralize, toSentence } from '../parts/format.ts';

/** Status colors (CSS classes), from most to least severe. */
export const TONES = ['bad', 'warn', 'unknown', 'good'] as const;

export interface State {
  readonly tone: (typeof TONES)[number];
  readonly title: string;
}

/**
 * A Picket leader sets `isSpare` (safe to take down) to true or false for every member. If it is
 * null for a board, that board is still joining or has been removed.
 */
export function isNonMember({ isSpare }: BoardView, view: BoardsResponse): boolean {
  const leader = view.boards.find(({ sid }) => sid === view.leaderSid);
  return isSpare === null && typeof leader?.isSpare === 'boolean';
}

/** Unknown health is not a fault: a ZooKeeper leader does not report on other servers. */
export function stateOf(
  { role, health, failoverRisk, dataProblem, catchUp }: BoardView,
  { leaderSid }: BoardsResponse,
): State {
  if (catchUp && (role === 'looking' || isServingRole(role)))
    return { tone: 'warn', title: 'Catching up' };
  if (health === 'failed') return { tone: 'bad', title: 'Stopped' };
  if (role === 'offline') return { tone: 'bad', title: 'Offline' };
  if (role === null && leaderSid === null) return { tone: 'bad', title: 'Unreachable' };
  if (role === 'waiting') return { tone: 'warn', title: 'Waiting' };
  if (health === 'degraded' || failoverRisk || dataProblem)
    return { tone: 'warn', title: 'Degraded' };
  if (role === 'looking') return { tone: 'warn', title: 'Leaderless' };
  if (health === null) return { tone: 'unknown', title: role === null ? 'Unknown' : 'Online' };
  return { tone: 'good', title: 'Healthy' };
}

export function ensembleHealth(view: BoardsResponse): State & { readonly text: string } {
  const { boards, leaderSid, mayFail, askedSid, waitsFor } = view;
  if (leaderSid === null) {
    const text = `No quorum. Server ${askedSid} has no leader and cannot accept writes.`;
    const reason = toSentence(waitsFor ?? 'An election is in progress');
    return { tone: 'bad', title: 'Unhealthy', text: `${text} ${reason}` };
  }
  const tolerance = mayFail === null ? '' : ` Tolerates ${pluralize(mayFail, 'failure')}.`;
  const text =
    boards.length === 1
      ? 'Standalone server: no failover.'
      : `Leader: server ${leaderSid}.${tolerance}`;
  const affected = boards.filter((board) => ['bad', 'warn'].includes(stateOf(board, view).tone));
  const [first] = affected;
  if (first === undefined) {
    const isKnown = boards.every(({ health }) => health !== null);
    const caveat = isKnown ? '' : ' Some servers do not report their health.';
    return { tone: 'good', title: 'Healthy', text: text + caveat };
  }
  const state =
    affected.length === 1 ? `is ${stateOf(first, view).title.toLowerCase()}` : 'need attention';
  const problem = toSentence(`${formatServers(affected.map(({ sid }) => sid))} ${state}`);
  return { tone: 'warn', title: 'Degraded', text: `${problem} ${text}` };
}
