/**
 * Finds the leader of an ensemble and opens sessions, with the user's TLS settings and logins.
 * It needs only `srvr` and the config znode, so it also works on ZooKeeper servers.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { type Client, isError } from '../../../client/library/index.ts';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import { memberLines } from '../../../common/config/members-in-force.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import type { Configuration, Membership } from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { parseConfigVersion } from '../../../core/zab/voter-list.ts';
import { MemberQueries, queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { POLL_MS } from '../command/poll.ts';
import { startingAt } from '../connection/reserve.ts';
import { connectTo } from '../connection/session.ts';
import type { Target } from '../connection/target.ts';

const TIMEOUT_MS = 10_000;

export class EnsembleAccess extends MemberQueries {
  /** The subcommand that prints the notices. */
  readonly command: string;
  readonly target: Target;
  /** The new addresses of the servers that this command has moved. */
  private readonly moved: Endpoint[] = [];

  constructor(command: string, target: Target) {
    super(target.hosts);
    this.command = command;
    this.target = target;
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
          .map((it) => formatHostPort(it.endpoint) + (it.lookupError ? ' (does not resolve)' : ''))
          .join(', ');
        const alternative = this.target.isFixed ? '' : ', or name every server with --server';
        const remedy = `run ${picket('status')}${alternative}`;
        throw new CommandError(`none of ${asked} is the leader; ${remedy}`, ExitCode.unreachable);
      }
      await delay(POLL_MS);
    }
  }

  /** Replaces the members of `version`, and returns the new version. */
  async commit(members: Membership, version: number): Promise<number> {
    // The leader may have changed during a wait, or through the previous step.
    const { leader } = await this.findLeader();
    const change = { members: memberLines(members), version };
    const result = await this.withClient(leader, (client) => client.reconfig(change)).catch(
      explainRefusal,
    );
    return parseConfigVersion(result.text());
  }

  /**
   * Without `endpoint`, the session is opened on one of the servers that the user named. If a
   * server refuses root, `work` runs again on the others, which forward writes with root's ids.
   */
  async withClient<T>(
    endpoint: Endpoint | undefined,
    work: (client: Client) => Promise<T>,
  ): Promise<T> {
    const { own, hosts, isFixed } = this.target;
    const first = endpoint ? [endpoint] : [...hosts, ...this.moved];
    const others = own === undefined ? [] : [...new Set([own, ...hosts])];
    for (let servers = first; ; ) {
      try {
        return await this.inSession(servers, work, servers !== first);
      } catch (error) {
        if (!isError(error, 'NoAuth', 'AuthFailed')) throw error;
        servers = await takeFirstServing(others);
        if (servers.length > 0) continue;
        throw isFixed && isError(error, 'NoAuth') ? notSuperUser(first) : error;
      }
    }
  }

  private async inSession<T>(
    servers: readonly Endpoint[],
    work: (client: Client) => Promise<T>,
    needsSync: boolean,
  ): Promise<T> {
    const { target } = this;
    const server = servers.map(formatHostPort).join();
    const dial = startingAt(
      servers.find((it) => it === target.own),
      target.dial,
    );
    const client = await connectTo(this.command, { ...target, server, dial }, TIMEOUT_MS);
    try {
      if (needsSync) await client.sync();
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
}

/** Removes `servers` up to the first that has a leader, and returns that one, if any. */
async function takeFirstServing(servers: Endpoint[]): Promise<Endpoint[]> {
  for (let server = servers.shift(); server !== undefined; server = servers.shift()) {
    const { mode } = await queryEndpoint(server);
    if (mode !== undefined && mode !== 'standalone') return [server];
  }
  return [];
}

function notSuperUser(servers: readonly Endpoint[]): CommandError {
  return new CommandError(
    `${servers.map(formatHostPort).join()} does not accept this board as the super user`,
    ExitCode.denied,
    `Run this command with sudo. If you did, upgrade a member and restart its server, or compare ` +
      `the boards with sudo picket doctor; see ${helpCommand('operate/security#super-user')}`,
  );
}

function explainRefusal(error: unknown): never {
  if (isError(error, 'NewConfigNoQuorum')) {
    const remedy = 'start or remove the servers that picket status shows as offline first';
    throw new CommandError(`too few of the new voters are online; ${remedy}`, ExitCode.rejected);
  }
  if (isError(error, 'BadArguments')) {
    const remedy = 'its log has the reason, such as a voter without reconfigEnabled=true';
    throw new CommandError(`the leader has refused the new list; ${remedy}`);
  }
  if (!isError(error, 'BadVersion') && !isError(error, 'ReconfigInProgress')) throw error;
  const remedy = `run ${picket('status')}, and repeat the command if it still applies`;
  throw new CommandError(`the members have changed meanwhile; ${remedy}`, ExitCode.conflict);
}
