/** Queries several servers in parallel for board status and picks the most informative response. */
import { formatHostPort } from '../client/connect-string.ts';
import type { Endpoint } from '../client/transport.ts';
import { queryServer, type StatusResponse } from './query-server.ts';

export interface ServerResponse {
  readonly server: Endpoint;
  readonly response: StatusResponse;
}

/** Stops waiting for the others as soon as one server reports a leader. */
export async function queryAny(hosts: readonly Endpoint[]): Promise<ServerResponse> {
  const abortController = new AbortController();
  const queries = hosts.map(async (server) => {
    const response = await queryServer(server, abortController.signal);
    if (rankOf(response) === RANK_MAX) abortController.abort();
    return { server, response };
  });
  const responses = await Promise.all(queries);
  return responses.reduce((best, candidate) =>
    rankOf(candidate.response) > rankOf(best.response) ? candidate : best,
  );
}

export function noResponseText(hosts: readonly Endpoint[], tlsProblem?: string): string {
  if (tlsProblem !== undefined) return tlsProblem;
  const names = hosts.map(formatHostPort).join(', ');
  return (
    `no server responds at ${names}; check that a server is running there and that this is its ` +
    (hosts[0]?.isSecure ? 'secureClientPort' : 'clientPort')
  );
}

const RANK_MAX = 4;

function rankOf(response: StatusResponse): number {
  if (response.kind === 'boards') return response.boards.leaderSid === null ? 3 : RANK_MAX;
  if (response.kind === 'srvr') return 2;
  return response.tlsProblem === undefined ? 0 : 1;
}
