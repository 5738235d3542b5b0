/** The one-line server status shown by `systemctl status picket`. */
import type { BoardView, EnsembleView } from '../../core/boards/board-report.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';

type WaitReasons = Pick<PeerRuntime, 'waitReason' | 'portWaitReason'>;

export function formatServerStatus(
  view: EnsembleView,
  { waitReason, portWaitReason }: WaitReasons,
): string {
  if (portWaitReason !== null) return `Waiting to open a port: ${portWaitReason}`;
  const own = view.boards.find(({ sid }) => sid === view.askedSid);
  if (own?.role === 'waiting') return `Not voting; ${own.reason}`;
  const parts = [describeRole(view, own)];
  const missing = view.boards.filter(isMissing);
  if (waitReason !== null) parts.push(waitReason);
  else if (missing.length > 0) parts.push(`missing: ${missing.map(formatServer).join(', ')}`);
  if (own !== undefined && own.reason !== '') parts.push(`board health: ${own.reason}`);
  return parts.join('; ');
}

function describeRole({ boards, leaderSid }: EnsembleView, own: BoardView | undefined): string {
  if (leaderSid === null) return 'Looking for a leader';
  if (own?.role === 'leading') return boards.length === 1 ? 'Serving standalone' : 'Leading';
  const leader = boards.find(({ sid }) => sid === leaderSid);
  const verb = own?.role === 'observing' ? 'Observing' : 'Following';
  return `${verb} ${leader === undefined ? `server ${leaderSid}` : formatServer(leader)}`;
}

function isMissing({ role }: BoardView): boolean {
  // A null role means unknown, not missing: a ZooKeeper leader, for example, reports no roles.
  return role === 'offline' || role === 'waiting' || role === 'looking';
}

function formatServer({ sid, host }: BoardView): string {
  return `server ${sid} (${host})`;
}
