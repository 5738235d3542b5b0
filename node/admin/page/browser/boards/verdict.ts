/** How one board and the whole ensemble are doing, in a colour and a few words. */
import type { BoardView } from '../../../../core/boards/board-report.ts';
import { sparesText } from '../../../../core/boards/board-words.ts';
import { serversText } from '../../../../core/boards/domains.ts';
import type { Boards } from '../../answers.ts';
import { sentence } from '../parts/words.ts';

/** The gravest first. */
export const TONES = ['bad', 'warn', 'unknown', 'good'] as const;

export interface State {
  readonly tone: (typeof TONES)[number];
  readonly title: string;
}

/** A leader of Apache ZooKeeper tells nothing of the others: their silence is no fault then. */
export function stateOf({ role, health }: BoardView, { leaderSid }: Boards): State {
  if (health === 'failed') return { tone: 'bad', title: 'Stopped' };
  if (role === 'offline') return { tone: 'bad', title: 'Offline' };
  if (role === null && leaderSid === null) return { tone: 'bad', title: 'Out of reach' };
  if (role === 'waiting') return { tone: 'warn', title: 'Waiting' };
  if (health === 'degraded') return { tone: 'warn', title: 'Failing' };
  if (role === 'looking') return { tone: 'warn', title: 'Without a leader' };
  if (health === null) return { tone: 'unknown', title: 'Health not known' };
  return { tone: 'good', title: 'Healthy' };
}

export function verdictOf(view: Boards): State & { readonly text: string } {
  const { boards, leaderSid, mayFail, askedSid, waitsFor } = view;
  if (leaderSid === null) {
    const text = `Server ${askedSid} has no leader, so nothing can be written through it.`;
    return {
      tone: 'bad',
      title: 'No quorum',
      text: `${text} ${sentence(waitsFor ?? 'An election is under way')}`,
    };
  }
  const spares = mayFail === null ? '' : `, and ${sparesText(mayFail)}`;
  const leads =
    boards.length === 1
      ? 'This server works alone: no other takes over if it fails.'
      : `Server ${leaderSid} leads${spares}.`;
  const unwell = boards.filter((board) => ['bad', 'warn'].includes(stateOf(board, view).tone));
  const [first] = unwell;
  if (first === undefined) {
    const isKnown = boards.every(({ health }) => health !== null);
    return { tone: 'good', title: isKnown ? 'All is well' : 'The ensemble works', text: leads };
  }
  const what =
    unwell.length === 1 ? `is ${stateOf(first, view).title.toLowerCase()}` : 'need attention';
  const title = sentence(`${serversText(unwell.map(({ sid }) => sid))} ${what}`).slice(0, -1);
  return { tone: 'warn', title, text: `Clients are still served. ${leads}` };
}
