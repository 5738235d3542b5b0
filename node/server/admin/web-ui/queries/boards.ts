/** Builds the web UI's board state from this server's local knowledge. */
import { formatCriticalDomain, formatSharedDomain } from '../../../../core/boards/domains.ts';
import type { Verdict } from '../../../../core/boards/finding.ts';
import type { PeerRuntime } from '../../../runtime/peer-runtime.ts';
import type { BoardsResponse } from '../api-types.ts';
import type { WebUiDependencies } from '../dependencies.ts';

export function buildBoardsResponse(
  { runtime, view }: WebUiDependencies,
  health: Verdict,
): BoardsResponse {
  const {
    timeMs,
    askedSid,
    leaderSid,
    mayFail,
    boards: views,
    domains,
    waitsFor = null,
    automaticVoters,
  } = view().boards;
  const risks = [
    ...domains.lethal.map((it) => formatCriticalDomain(it, runtime.config)),
    ...domains.shared.map((it) => formatSharedDomain(it, runtime.config)),
  ];
  const tree = treeStateOf(runtime);
  const criticalDomains = [...domains.lethal.map(({ domain }) => domain), ...domains.shared];
  const stats = runtime.boards.serverStats();
  const boards = views.map((board) => ({
    ...board,
    domains: Object.fromEntries(runtime.boards.domains.get(board.sid) ?? []),
    stats: stats.get(board.sid) ?? null,
  }));
  return {
    timeMs,
    askedSid,
    leaderSid,
    mayFail,
    waitsFor,
    boards,
    health,
    risks,
    criticalDomains,
    tree,
    ...(automaticVoters && { automaticVoters }),
  };
}

/** `old`: read-only mode, so the tree may be stale. `closed`: the tree cannot be read. */
export function treeStateOf({ peer, clients }: PeerRuntime): BoardsResponse['tree'] {
  if (peer.isServing && !peer.isLagging) return 'current';
  return clients.isReadOnly ? 'old' : 'closed';
}
