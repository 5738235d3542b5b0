/** What an operator can do with a board: take it down, or open its web UI. */
import { isServingRole } from '../../../../../core/boards/board-report.ts';
import { formatServers } from '../../../../../core/boards/domains.ts';
import type { Board, BoardsResponse } from '../../api-types.ts';
import { isNonMember, type State, stateOf } from './health.ts';

export interface Verdict {
  readonly tone: State['tone'];
  readonly answer: string;
  readonly reason: string;
}

const LOOPBACK = /^(localhost|127\.[\d.]+|\[?::1\]?)$/;

/** Whether the leader considers the board safe to take down, with an explanation. */
export function takeDownVerdict(board: Board, view: BoardsResponse): Verdict {
  const { boards, leaderSid } = view;
  if (board.onRestart === 'fails') return unsafe('its data is damaged, so it would not return');
  if (boards.length === 1) return unsafe('it is the only server');
  if (isNonMember(board, view)) {
    const reason = 'it was removed, or is not added yet; see picket members';
    return { tone: 'unknown', answer: 'Not a member', reason };
  }
  // An observer too: the election may complete its promotion.
  if (leaderSid === null) return unsafe('a quorum may depend on it');
  const safe = (reason: string): Verdict => safeVerdict(board, view, reason);
  if (board.isObserver && board.isSpare !== false) return safe('an observer does not vote');
  if (board.isSpare === null) {
    return {
      tone: 'unknown',
      answer: 'May not be safe to take down',
      reason: 'check with picket spare',
    };
  }
  if (board.isSpare) {
    if (!isServingRole(board.role)) return safe('the quorum works without it');
    return safe(
      board.sid === leaderSid ? 'another voter would lead' : 'the others keep the quorum',
    );
  }
  const atRisk = boards.filter((it) => it !== board && it.failoverRisk).map(({ sid }) => sid);
  if (atRisk.length > 0) return unsafe(`a failover cannot rely on ${formatServers(atRisk)}`);
  const damaged = boards.filter((it) => it !== board && !it.isObserver && it.onRestart);
  if (damaged.length > 0)
    return unsafe(`the data of ${formatServers(damaged.map(({ sid }) => sid))} is damaged`);
  if (board.isObserver) return unsafe('it is about to become a voter');
  const absent = boards
    .filter((it) => it !== board && !it.isObserver && !isServingRole(it.role))
    .map(({ sid }) => sid);
  if (absent.length === 0) return unsafe('the other voters are too few for a quorum');
  return unsafe(`the quorum is already without ${formatServers(absent)}`);
}

/**
 * Null if the board's web UI is off, or listens only on another machine's loopback interface. If
 * the server's own address is loopback too, all servers share the machine at `pageHost`.
 */
export function webUiLink({ stats, host }: Board, pageHost: string): string | null {
  const [, scheme, name = '', port] = /^(\w+):\/\/(.+):(\d+)\/$/.exec(stats?.webUiUrl ?? '') ?? [];
  if (scheme === undefined) return null;
  if (!LOOPBACK.test(name)) return `${scheme}://${name}:${port}/`;
  return LOOPBACK.test(host) ? `${scheme}://${pageHost}:${port}/` : null;
}

/** Green would make a server that does not serve look better than those that keep the quorum. */
function safeVerdict(board: Board, view: BoardsResponse, reason: string): Verdict {
  const answer =
    stateOf(board, view).tone === 'bad' ? 'Already out of service' : 'Safe to take down';
  return { tone: isServingRole(board.role) ? 'good' : 'unknown', answer, reason };
}

function unsafe(reason: string): Verdict {
  return { tone: 'warn', answer: 'Not safe to take down', reason };
}
