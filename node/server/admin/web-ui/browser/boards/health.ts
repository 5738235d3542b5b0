/** Maps board and ensemble health to a color and a label. */
import type { BoardView } from '../../../../../core/boards/board-report.ts';
import { type Condition, classifyMember } from '../../../../../core/boards/member-state.ts';
import type { BoardsResponse } from '../../api-types.ts';

export const SEVERITY_TONES = { error: 'bad', warning: 'warn', note: 'unknown' } as const;

export interface State {
  /** A status color (CSS class). */
  readonly tone: 'bad' | 'warn' | 'unknown' | 'good';
  readonly title: string;
}

const STATES: Readonly<Record<Condition, State>> = {
  stopped: { tone: 'bad', title: 'Stopped' },
  offline: { tone: 'bad', title: 'Offline' },
  catchingUp: { tone: 'warn', title: 'Catching up' },
  waiting: { tone: 'warn', title: 'Waiting' },
  degraded: { tone: 'warn', title: 'Degraded' },
  looking: { tone: 'warn', title: 'Leaderless' },
  unknown: { tone: 'unknown', title: 'Unknown' },
  unreported: { tone: 'unknown', title: 'Online' },
  healthy: { tone: 'good', title: 'Healthy' },
};

/**
 * A Picket leader sets `isSpare` (safe to take down) to true or false for every member. If it is
 * null for a board, that board is still joining or has been removed.
 */
export function isNonMember({ isSpare }: BoardView, view: BoardsResponse): boolean {
  const leader = view.boards.find(({ sid }) => sid === view.leaderSid);
  return isSpare === null && typeof leader?.isSpare === 'boolean';
}

export function stateOf(board: BoardView, { leaderSid }: Pick<BoardsResponse, 'leaderSid'>): State {
  const { condition } = classifyMember(board);
  const isUnreachable = board.role === null && leaderSid === null && condition !== 'stopped';
  return isUnreachable ? { tone: 'bad', title: 'Unreachable' } : STATES[condition];
}

export function ensembleHealth({ health }: BoardsResponse): State & { readonly text: string } {
  return { ...health, tone: health.severity === null ? 'good' : SEVERITY_TONES[health.severity] };
}
