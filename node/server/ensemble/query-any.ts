/** Queries several servers in parallel for board status and picks the most informative response. */
import { formatHostPort } from '../../client/session/connect-string.ts';
import { type Endpoint, LIMIT_HINT } from '../../client/session/transport.ts';
import {
  lookupErrorsOf,
  type NoResponse,
  queryServer,
  type StatusResponse,
} from './query-server.ts';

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
  const chosen = responses.reduce((best, candidate) =>
    rankOf(candidate.response) > rankOf(best.response) ? candidate : best,
  );
  if (chosen.response.kind !== 'noResponse') return chosen;
  const lookupErrors = responses.flatMap(({ response }) => lookupErrorsOf(response));
  return { ...chosen, response: { ...chosen.response, lookupErrors } };
}

export function noResponseText(hosts: readonly Endpoint[], response: NoResponse): string {
  const { tlsProblem, lookupErrors = [] } = response;
  if (tlsProblem !== undefined) return tlsProblem;
  const asked = hosts.filter(({ host }) => !lookupErrors.some((it) => it.hostname === host));
  const problems = [...new Set(lookupErrors.map((it) => it.message))];
  if (asked.length === 0) return `${problems.join('; ')}; check the names, or use IP addresses`;
  const names = asked.map(formatHostPort).join(', ');
  const port = hosts[0]?.isSecure ? 'secureClientPort' : 'clientPort';
  const remedy = `check that a server is running there and that this is its ${port}`;
  const limit = response.isOpen ? [`if so, it is hung, or ${LIMIT_HINT}`] : [];
  return [...problems, `no server responds at ${names}`, remedy, ...limit].join('; ');
}

const RANK_MAX = 4;

function rankOf(response: StatusResponse): number {
  if (response.kind === 'boards') return response.boards.leaderSid === null ? 3 : RANK_MAX;
  if (response.kind === 'srvr') return 2;
  return response.tlsProblem === undefined ? 0 : 1;
}
