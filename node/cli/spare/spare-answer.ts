/**
 * Decides whether a board is safe to take down, for both `picket spare` and `picket power`. The
 * leader decides if it can. If the leader runs ZooKeeper or an earlier Picket, each server is
 * queried individually, and unreachable servers do not count.
 */
import type { BrdsResponse } from '../../admin/words/boards.ts';
import type { HostPort } from '../../client/connect-string.ts';
import { boardNamed } from '../../core/boards/board-name.ts';
import type { BoardRole } from '../../core/boards/board-report.ts';
import {
  type BoardStatus,
  type EnsembleStatus,
  ensembleStatus,
} from '../status/ensemble-status.ts';
import { queryAny } from '../status/query-any.ts';
import { queryServer } from '../status/query-server.ts';
import { type Outlook, outlookWithout } from './outlook.ts';

export interface SpareAnswer extends Outlook {
  readonly sid: number;
  readonly host: string;
  /** The other servers form a synchronized quorum without it. */
  readonly isSpare: boolean;
  /** The board's current role, if known. */
  readonly role: BoardRole | null;
  readonly leaderSid: number | null;
}

export type SpareOutcome =
  | { readonly kind: 'answered'; readonly answer: SpareAnswer }
  /** `problem` is a user-facing sentence without a final period. */
  | { readonly kind: 'noSuchBoard'; readonly problem: string }
  /** A server responded, but reports only on itself: ZooKeeper or an earlier Picket. */
  | { readonly kind: 'notKnown' }
  | { readonly kind: 'silent' };

/** `name` is the board's name as the user typed it. */
export async function querySpare(name: string, hosts: readonly HostPort[]): Promise<SpareOutcome> {
  const { server, answer } = await queryAny(hosts);
  if (answer.kind === 'silent') return { kind: 'silent' };
  if (answer.kind === 'plain') return { kind: 'notKnown' };
  const named = boardNamed(name, answer.boards.boards);
  if (typeof named === 'string') return { kind: 'noSuchBoard', problem: named };
  const { response, status } = await freshest(server, answer.boards);
  const board = status.boards.find(({ sid }) => sid === named.sid);
  if (board === undefined) return { kind: 'notKnown' };
  return { kind: 'answered', answer: decide(board, response, status) };
}

interface EnsembleSnapshot {
  readonly response: BrdsResponse;
  readonly status: EnsembleStatus;
}

/** A follower's copy may be slightly stale, so query the leader. */
async function freshest(server: HostPort, first: BrdsResponse): Promise<EnsembleSnapshot> {
  const status = await ensembleStatus(first, server.port);
  const leader = status.boards.find(({ sid }) => sid === status.leaderSid);
  if (leader === undefined || leader.sid === first.askedSid) return { response: first, status };
  const own = await queryServer({ host: leader.host, port: leader.clientPort ?? server.port });
  if (own.kind === 'boards' && own.boards.askedSid === leader.sid) {
    return { response: own.boards, status: await ensembleStatus(own.boards, server.port) };
  }
  if (own.kind === 'plain') return { response: first, status };
  // The leader may have died since. If so, the other servers have noticed by now.
  const again = await queryServer(server);
  if (again.kind !== 'boards') return { response: first, status: { ...status, leaderSid: null } };
  return { response: again.boards, status: await ensembleStatus(again.boards, server.port) };
}

function decide(board: BoardStatus, response: BrdsResponse, status: EnsembleStatus): SpareAnswer {
  const { sid, host, role } = board;
  const { leaderSid } = status;
  const outlook = outlookWithout(sid, status);
  const reported = response.boards.find((each) => each.sid === sid)?.isSpare ?? null;
  const isSpare = leaderSid !== null && (reported ?? outlook.isMajority === true);
  return { sid, host, isSpare, role, leaderSid, ...outlook };
}
