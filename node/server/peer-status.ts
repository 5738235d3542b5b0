/** What a peer is doing, as the one line that `systemctl status picket` shows. */
import type { BoardView, EnsembleView } from '../core/boards/board-report.ts';
import type { MembershipMemory } from '../core/zab/membership-memory.ts';

type VoterLists = Pick<MembershipMemory, 'own' | 'remembered'>;

export function peerStatus(view: EnsembleView, voters: VoterLists): string {
  const own = view.boards.find(({ sid }) => sid === view.askedSid);
  if (own?.role === 'waiting') return `Has no vote; ${own.reason}`;
  const parts = [activity(view, own)];
  const missing = view.boards.filter((board) => isMissing(board, view));
  if (missing.length > 0) parts.push(`missing: ${missing.map(nameOf).join(', ')}`);
  if (view.leaderSid === null && voters.remembered.some((list) => list !== voters.own)) {
    parts.push('also needs a majority of the servers it last served with (see picket members)');
  }
  if (own !== undefined && own.reason !== '') parts.push(`this board is not well: ${own.reason}`);
  return parts.join('; ');
}

function activity({ boards, leaderSid }: EnsembleView, own: BoardView | undefined): string {
  if (leaderSid === null) return 'Looks for a leader';
  if (own?.role === 'leading') return boards.length === 1 ? 'Serves alone' : 'Leads';
  const leader = boards.find(({ sid }) => sid === leaderSid);
  const verb = own?.role === 'observing' ? 'Observes' : 'Follows';
  return `${verb} ${leader === undefined ? `server ${leaderSid}` : nameOf(leader)}`;
}

function isMissing({ role, isObserver }: BoardView, { leaderSid }: EnsembleView): boolean {
  // An election needs the voters only.
  if (leaderSid === null) return !isObserver && role !== 'looking';
  // No role means that the leader has not reported on this board; Apache's leaders never do.
  return role === 'offline' || role === 'waiting' || role === 'looking';
}

function nameOf({ sid, host }: BoardView): string {
  return `server ${sid} (${host})`;
}
