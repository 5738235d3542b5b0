/**
 * Finds and queries the servers of an ensemble, with the user's TLS settings and logins.
 * It needs only `srvr` and the config znode, so it also works on ZooKeeper servers.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { BrdsResponse } from '../../admin/words/boards.ts';
import { formatHostPort } from '../../client/connect-string.ts';
import { sendFourLetterWord } from '../../client/four-letter-word.ts';
import { parseSrvr } from '../../client/srvr-response.ts';
import type { Endpoint } from '../../client/transport.ts';
import { isServingRole } from '../../core/boards/board-report.ts';
import type { Configuration } from '../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import { probePort } from '../../ensemble/probe-port.ts';
import { queryServer } from '../../ensemble/query-server.ts';
import type { Client } from '../../library/index.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { CommandError } from '../common/command-error.ts';
import type { Target } from '../connection/target.ts';
import { connectTo } from '../script/session.ts';

export interface Report {
  readonly endpoint: Endpoint;
  /** Undefined unless the server has a leader. */
  readonly mode: string | undefined;
  readonly zxid: number;
  /** Undefined for a ZooKeeper server. */
  readonly boards: BrdsResponse | undefined;
}

export const COMMAND = 'members';
export const POLL_MS = 200;
const TIMEOUT_MS = 10_000;
const QUERY_TIMEOUT_MS = 2000;

export class EnsembleAccess {
  private readonly target: Target;
  /** The servers that the user named, by the id that they reported. */
  private readonly named = new Map<number, Endpoint>();
  /** The host at which a named server reaches each member. It may not be the stored one. */
  private readonly reportedHosts = new Map<number, string>();
  /** The new addresses of the servers that this command has moved. */
  private readonly moved: Endpoint[] = [];

  constructor(target: Target) {
    this.target = target;
  }

  async identifyNamedServers(): Promise<void> {
    const unknown = this.target.hosts.filter((it) => ![...this.named.values()].includes(it));
    await Promise.all(
      unknown.map(async (endpoint) => {
        const response = await queryServer(endpoint);
        if (response.kind !== 'boards') return;
        this.named.set(response.boards.askedSid, endpoint);
        for (const { sid, host } of response.boards.boards) this.reportedHosts.set(sid, host);
      }),
    );
  }

  /** Call after changing a server's address, because the one that the user named may be gone. */
  expectAt(server: ServerSpec): void {
    this.moved.push(this.endpointOf(server));
    this.reportedHosts.delete(server.sid);
  }

  /**
   * Returns the leader and its configuration. Only the leader's is authoritative: a server that has
   * not been added yet may report the members in its own zoo.cfg.
   */
  async findLeader(): Promise<{ current: Configuration; leader: Endpoint }> {
    const { servers } = await this.readConfiguration(undefined);
    const deadlineMs = performance.now() + TIMEOUT_MS;
    for (;;) {
      const reports = servers.map((server) => this.queryMember(server));
      // A dead server must not delay the answer.
      const leader = await Promise.any(
        reports.map(async (report) => {
          const { mode, endpoint } = await report;
          return mode === 'leader' ? endpoint : Promise.reject();
        }),
      ).catch(() => undefined);
      if (leader !== undefined) return { current: await this.readConfiguration(leader), leader };
      if (performance.now() >= deadlineMs) {
        const asked = (await Promise.all(reports))
          .map(({ endpoint }) => formatHostPort(endpoint))
          .join(', ');
        const remedy = 'run picket status, or name every server with --server';
        throw new CommandError(`none of ${asked} is the leader; ${remedy}`, ExitCode.unreachable);
      }
      await delay(POLL_MS);
    }
  }

  /**
   * The members that are serving. Excludes followers that lost their data and may not vote yet
   * (core/zab/amnesia.ts), because they do not count toward a quorum.
   */
  async findOnline({ servers }: Configuration): Promise<Set<number>> {
    const reports = await Promise.all(servers.map((server) => this.queryMember(server)));
    const online = servers.filter(({ sid }, index) => {
      const { mode, boards } = reports[index] ?? {};
      const lacksVote = mode === 'follower' && boards?.hasVote === false;
      return mode !== undefined && (boards?.askedSid ?? sid) === sid && !lacksVote;
    });
    return new Set(online.map(({ sid }) => sid));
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

  /** Without `endpoint`, the session is opened on one of the servers that the user named. */
  async withClient<T>(
    endpoint: Endpoint | undefined,
    work: (client: Client) => Promise<T>,
  ): Promise<T> {
    const server = (endpoint ? [endpoint] : [...this.target.hosts, ...this.moved])
      .map(formatHostPort)
      .join();
    const client = await connectTo(COMMAND, { ...this.target, server }, TIMEOUT_MS);
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  private async readConfiguration(endpoint: Endpoint | undefined): Promise<Configuration> {
    const znode = await this.withClient(endpoint, (client) => client.getConfig());
    const configuration = parseConfiguration(znode.text());
    if (configuration !== null) return configuration;
    throw new CommandError(
      'the server is standalone; an ensemble of one needs its server line ' +
        'and standaloneEnabled=false',
    );
  }

  /**
   * Finds a server's client address. A `server.N` line never has the secure port and may lack the
   * plain one, so the port defaults to that of the first server that the user named.
   */
  private endpointOf(server: ServerSpec): Endpoint {
    const { host, clientHost = '::', clientPort } = server;
    const [first = { host, port: 0 }] = this.target.hosts;
    const isAny = clientHost === '::' || clientHost === '0.0.0.0';
    const port = this.target.isSecure ? first.port : (clientPort ?? first.port);
    return { ...first, host: isAny ? host : clientHost, port };
  }
}

export async function queryEndpoint(endpoint: Endpoint): Promise<Report> {
  const [text, response] = await Promise.all([
    sendFourLetterWord('srvr', { ...endpoint, timeoutMs: QUERY_TIMEOUT_MS }),
    queryServer(endpoint),
  ]);
  const { mode, role, zxid } = parseSrvr(text);
  return {
    endpoint,
    mode: isServingRole(role) ? mode : undefined,
    zxid,
    boards: response.kind === 'boards' ? response.boards : undefined,
  };
}
