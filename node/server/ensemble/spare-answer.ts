/**
 * Decides whether a board is safe to take down, for both `picket spare` and `picket power`.
 * Normally the leader supplies the answer. If the leader runs ZooKeeper, each server is queried
 * individually, and unreachable servers do not count toward the quorum.
 */

import type { Endpoint } from '../../client/session/transport.ts';
import { resolveBoardName } from '../../core/boards/board-name.ts';
import type { BoardRole } from '../../core/boards/board-report.ts';
import type { BrdsResponse } from '../admin/words/boards.ts';
import { type BoardStatus, type EnsembleStatus, queryEnsembleStatus } from './ensemble-status.ts';
import { queryAny } from './query-any.ts';
import { type NoResponse, queryServer } from './query-server.ts';
import { computeRemainingQuorum, type RemainingQuorum } from './remaining-quorum.ts';
import { endpointOf } from './reported-members.ts';

export interface SpareAnswer extends RemainingQuorum {
  readonly sid: number;
  readonly host: string;
  /** Safe to take down: the other servers form a synchronized quorum without it. */
  readonly isSpare: boolean;
  /** The damage that would keep it from returning after a restart; absent if there is none. */
  readonly fatalDamage?: string;
  /** The board's current role, if known. */
  readonly role: BoardRole | null;
  readonly leaderSid: number | null;
}

export type SpareOutcome =
  | { readonly kind: 'answered'; readonly answer: SpareAnswer; readonly status: EnsembleStatus }
  /** `problem` is a user-facing sentence without a final period. */
  | { readonly kind: 'noSuchBoard'; readonly problem: string; readonly hasLeader: boolean }
  /** A server responded, but reports only on itself, like ZooKeeper. */
  | { readonly kind: 'unsupported' }
  | NoResponse;

/** `name` is the board's name as the user typed it. */
export async function querySpare(name: string, hosts: readonly Endpoint[]): Promise<SpareOutcome> {
  const { server, response: answer } = await queryAny(hosts);
  if (answer.kind === 'noResponse') return answer;
  if (answer.kind === 'srvr') return { kind: 'unsupported' };
  const target = resolveBoardName(name, answer.boards.boards);
  if (typeof target === 'string')
    return { kind: 'noSuchBoard', problem: target, hasLeader: answer.boards.leaderSid !== null };
  const { response, status } = await fetchLatestView(server, answer.boards);
  const board = status.boards.find(({ sid }) => sid === target.sid);
  if (board === undefined) return { kind: 'unsupported' };
  return { kind: 'answered', answer: decide(board, response, status), status };
}

/** Queries the leader, because a follower's view of the boards may be slightly stale. */
async function fetchLatestView(server: Endpoint, first: BrdsResponse) {
  const survey = async (response: BrdsResponse) => ({
    response,
    status: await queryEnsembleStatus(response, server),
  });
  const known = await survey(first);
  const leader = known.status.boards.find(({ sid }) => sid === known.status.leaderSid);
  if (leader === undefined || leader.sid === first.askedSid) return known;
  const latest = await queryServer(endpointOf(leader, first, server));
  if (latest.kind === 'boards' && latest.boards.askedSid === leader.sid)
    return await survey(latest.boards);
  if (latest.kind === 'srvr') return known;
  // The leader may have died. Query the first server again, which would have noticed by now.
  const retry = await queryServer(server);
  if (retry.kind === 'boards') return await survey(retry.boards);
  return { ...known, status: { ...known.status, leaderSid: null } };
}

function decide(board: BoardStatus, response: BrdsResponse, status: EnsembleStatus): SpareAnswer {
  const { sid, host, role } = board;
  const { leaderSid } = status;
  const reported = response.boards.find((each) => each.sid === sid)?.isSpare ?? null;
  const remaining = computeRemainingQuorum(sid, status, reported === true);
  if (board.onRestart === 'fails') {
    const fatalDamage = board.dataProblem ?? '';
    return { sid, host, isSpare: false, fatalDamage, role, leaderSid, ...remaining };
  }
  const isSpare = leaderSid !== null && (reported ?? remaining.isMajority === true);
  return { sid, host, isSpare, role, leaderSid, ...remaining };
}
