/** What a peer is doing, as the one line that `systemctl status picket` shows. */
import type { BoardView, EnsembleView } from '../core/boards/board-report.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';

type Waits = Pick<PeerRuntime, 'waitsFor' | 'portWaitsFor'>;

export function peerStatus(view: EnsembleView, { waitsFor, portWaitsFor }: Waits): string {
  if (portWaitsFor !== null) return `Waits for its address: ${portWaitsFor}`;
  const own = view.boards.find(({ sid }) => sid === view.askedSid);
  if (own?.role === 'waiting') return `Has no vote; ${own.reason}`;
  const parts = [activity(view, own)];
  const missing = view.boards.filter(isMissing);
  if (waitsFor !== null) parts.push(waitsFor);
  else if (missing.length > 0) parts.push(`missing: ${missing.map(nameOf).join(', ')}`);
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

function isMissing({ role }: BoardView): boolean {
  // No role means that the leader has not reported on this board; Apache's leaders never do.
  return role === 'offline' || role === 'waiting' || role === 'looking';
}

function nameOf({ sid, host }: BoardView): string {
  return `server ${sid} (${host})`;
}
