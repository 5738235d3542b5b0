/** Queries the members of an ensemble, at their `server.N` lines and where the user named them. */

import { formatHostPort } from '../../client/session/connect-string.ts';
import { sendFourLetterWord } from '../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../client/session/srvr-response.ts';
import type { Endpoint } from '../../client/session/transport.ts';
import type { LookupError } from '../../common/names/lookup-error.ts';
import { findLookupError } from '../../common/names/resolver.ts';
import { isServingRole } from '../../core/boards/board-report.ts';
import { classifyMember } from '../../core/boards/member-state.ts';
import { toleratedFailures } from '../../core/boards/spare.ts';
import type { Configuration } from '../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../admin/words/boards.ts';
import { assess } from './ensemble-status.ts';
import { probePort } from './probe-port.ts';
import { QUERY_TIMEOUT_MS, queryServer, type StatusResponse, srvrOf } from './query-server.ts';
import { endpointOf } from './reported-members.ts';

export interface Report {
  readonly endpoint: Endpoint;
  /** Undefined unless the server has a leader. */
  readonly mode: string | undefined;
  readonly zxid: number;
  /** Without a response, despite a `mode`, this may be a Picket server that just stopped. */
  readonly response: StatusResponse;
  /** Undefined for a ZooKeeper server. */
  readonly boards: BrdsResponse | undefined;
  readonly lookupError: LookupError | undefined;
}

export class MemberQueries {
  readonly hosts: readonly Endpoint[];
  /** The servers that the user named, by the id that they reported. */
  private readonly named = new Map<number, Endpoint>();
  /** The host at which a named server reaches each member. It may not be the stored one. */
  protected readonly reportedHosts = new Map<number, string>();
  private firstView: BrdsResponse | undefined;

  constructor(hosts: readonly Endpoint[]) {
    this.hosts = hosts;
  }

  async identifyNamedServers(): Promise<void> {
    const unknown = this.hosts.filter((it) => ![...this.named.values()].includes(it));
    await Promise.all(
      unknown.map(async (endpoint) => {
        const response = await queryServer(endpoint);
        if (response.kind !== 'boards') return;
        if (endpoint === this.hosts[0]) this.firstView = response.boards;
        this.named.set(response.boards.askedSid, endpoint);
        for (const { sid, host } of response.boards.boards) this.reportedHosts.set(sid, host);
      }),
    );
  }

  /** Classifies the members as `picket status` does, but tries every address known for each. */
  async survey({ servers, verifier }: Configuration, leader: Endpoint) {
    const [{ boards: view }, ...all] = await Promise.all([
      queryEndpoint(leader),
      ...servers.map(async (it) => ({ sid: it.sid, ...(await this.queryMember(it)) })),
    ]);
    const reports = all.filter(({ sid, boards }) => (boards?.askedSid ?? sid) === sid);
    const responses = new Map(reports.map(({ sid, response }) => [sid, response]));
    const first = view ?? reports.find((it) => it.boards && it.mode === 'follower')?.boards;
    const status = first && assess(first, responses, Date.now()).status;
    const sidsThat = (trait: 'isServing' | 'isDependable' | 'isAtRisk'): number[] =>
      servers.flatMap(({ sid }) => {
        const board = status?.boards.find((it) => it.sid === sid);
        const { role } = srvrOf(responses.get(sid));
        return classifyMember(board ?? { role, health: null })[trait] ? sid : [];
      });
    const serving = sidsThat('isServing');
    // A follower that has lost its data may not vote yet: see core/zab/amnesia.ts.
    const voting = reports.filter((it) => it.mode !== 'follower' || it.boards?.hasVote !== false);
    const online = voting.filter(({ sid, mode }) => mode && serving.includes(sid));
    return {
      /** Undefined for a ZooKeeper leader. */
      view,
      serving,
      /** What a change of members may rely on. The leader learns of a failure only later. */
      online: new Set(online.map(({ sid }) => sid)),
      atRisk: sidsThat('isAtRisk'),
      mayFail: status?.mayFail ?? toleratedFailures(verifier, new Set(sidsThat('isDependable'))),
    };
  }

  /** Queries the server that this line leads to. */
  async query(server: ServerSpec): Promise<Report> {
    const named = this.named.get(server.sid);
    const listed = this.endpointOf(server);
    const isElsewhere = named !== undefined && formatHostPort(named) !== formatHostPort(listed);
    // Use the user's address only if the election port in the `server.N` line is reachable.
    // Otherwise the server would appear online even if its line were wrong.
    if (
      isElsewhere &&
      (await probePort({ host: server.host, port: server.electionPort })) === 'open'
    ) {
      const report = await queryEndpoint(named);
      if (report.boards !== undefined) return report;
    }
    return await queryEndpoint(listed);
  }

  /** Queries a member at every address known for it, because its stored line may be outdated. */
  async queryMember(server: ServerSpec, otherLines: readonly ServerSpec[] = []): Promise<Report> {
    const { sid } = server;
    const listed = this.endpointOf(server);
    const host = this.reportedHosts.get(sid) ?? server.host;
    const others = [
      this.named.get(sid) ?? listed,
      host === server.host ? listed : { ...listed, host },
      ...otherLines.map((line) => this.endpointOf(line)),
    ].filter((it) => formatHostPort(it) !== formatHostPort(listed));
    const atListed = queryEndpoint(listed);
    return await Promise.any(
      [atListed, ...others.map(queryEndpoint)].map(async (report) =>
        (await report).boards?.askedSid === sid ? report : Promise.reject(),
      ),
    ).catch(() => atListed);
  }

  protected endpointOf(server: ServerSpec): Endpoint {
    const [first = { host: server.host, port: 0 }] = this.hosts;
    return endpointOf(server, this.firstView, first);
  }
}

export async function queryEndpoint(endpoint: Endpoint): Promise<Report> {
  const lookupError = await findLookupError(endpoint.host);
  const [text, response]: [string, StatusResponse] = lookupError
    ? ['', { kind: 'noResponse' }]
    : await Promise.all([
        sendFourLetterWord('srvr', { ...endpoint, timeoutMs: QUERY_TIMEOUT_MS }),
        queryServer(endpoint),
      ]);
  const { mode, role, zxid } = parseSrvr(text);
  const boards = response.kind === 'boards' ? response.boards : undefined;
  const servingMode = isServingRole(role) ? mode : undefined;
  return { endpoint, mode: servingMode, zxid, response, boards, lookupError };
}
