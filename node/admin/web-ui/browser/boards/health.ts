/** Maps board and ensemble health to a color and a label. */
import { type BoardView, isServingRole } from '../../../../core/boards/board-report.ts';
import type { BoardsResponse } from '../../api-types.ts';

/** Status colors (CSS classes), from most to least severe. */
export const TONES = ['bad', 'warn', 'unknown', 'good'] as const;
export const SEVERITY_TONES = { error: 'bad', warning: 'warn', note: 'unknown' } as const;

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

export function ensembleHealth({ health }: BoardsResponse): State & { readonly text: string } {
  return { ...health, tone: health.severity === null ? 'good' : SEVERITY_TONES[health.severity] };
}
