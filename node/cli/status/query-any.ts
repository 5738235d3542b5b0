/** Queries several servers in parallel for board status and picks the most informative response. */
import { formatHostPort, type HostPort } from '../../client/connect-string.ts';
import { queryServer, type StatusResponse } from './query-server.ts';

export interface ServerResponse {
  readonly server: HostPort;
  readonly answer: StatusResponse;
}

/** Stops waiting for the others as soon as one server reports a leader. */
export async function queryAny(hosts: readonly HostPort[]): Promise<ServerResponse> {
  const cancel = new AbortController();
  const queries = hosts.map(async (server) => {
    const answer = await queryServer(server, cancel.signal);
    if (rankOf(answer) === RANK_MAX) cancel.abort();
    return { server, answer };
  });
  const all = await Promise.all(queries);
  return all.reduce((best, each) => (rankOf(each.answer) > rankOf(best.answer) ? each : best));
}

/** The error message for when no server responds. */
export function noResponseText(hosts: readonly HostPort[]): string {
  const names = hosts.map(formatHostPort).join(', ');
  return (
    `no server responds at ${names}; check that a server is running there and that this is its ` +
    'clientPort'
  );
}

const RANK_MAX = 3;

function rankOf(answer: StatusResponse): number {
  if (answer.kind === 'boards') return answer.boards.leaderSid === null ? 2 : RANK_MAX;
  return answer.kind === 'plain' ? 1 : 0;
}
