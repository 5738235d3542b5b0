/** Computes the membership that a `reconfig` request asks for, in bulk or incrementally. */
import type { ReconfigRequest } from '../../request/requests.ts';
import { formatMembership, type Membership, sidsWithRole } from './configuration.ts';
import {
  checkLimits,
  MembershipProblem,
  parseLong,
  parseServer,
  parseWithoutLimits,
} from './parse-membership.ts';
import { peerAddressesOf, type ServerSpec } from './server-line.ts';

export interface MembershipRules {
  readonly votersMin: number;
  /** `multiAddress.enabled`. Without it, ZooKeeper fails on a line with several addresses. */
  readonly allowsMultipleAddresses: boolean;
}

/** A problem with a list that ZooKeeper would accept. */
export class LimitProblem extends MembershipProblem {}

type Change = Omit<ReconfigRequest, 'type' | 'configVersion'>;

/** ZooKeeper lets servers share loopback and wildcard addresses. */
const SHARED_HOST = /^(localhost|127(\.\d+){3}|0\.0\.0\.0|[0:]*:0*1?)$/i;
/** Limits a request and its result, which must fit in a vote and a message to the host agent. */
const TEXT_CHARS_MAX = 16_384;
const TOO_LONG = new LimitProblem(`the list has more than ${TEXT_CHARS_MAX} characters`);

/** Runs all of ZooKeeper's checks before Picket's own, except that of the request's length. */
export function changeMembership(
  current: Membership,
  change: Change,
  version: number,
  rules: MembershipRules,
): Membership | MembershipProblem {
  const { newMembers, joiningServers, leavingServers } = change;
  const text = newMembers ?? `${joiningServers ?? ''}${leavingServers ?? ''}`;
  if (text.length > TEXT_CHARS_MAX) return TOO_LONG;
  const next =
    newMembers === null
      ? changeIncrementally(current, change, version, rules)
      : replaceAll(newMembers, version, rules);
  if (next instanceof MembershipProblem) return next;
  // ZooKeeper 3.9.6 cannot parse a line with a secure client port. Allow one only if the current
  // list already has one, which shows that every server can parse it.
  if (hasSecurePort(next) && !hasSecurePort(current))
    return new MembershipProblem('ZooKeeper 3.9 cannot parse a secure client port; remove it');
  const { votersMin } = rules;
  const voters = sidsWithRole(next.servers, 'participant').length;
  if (voters < votersMin) {
    const hint = votersMin > 1 ? ', or one with standaloneEnabled=false' : '';
    // ZooKeeper returns MarshallingError for a full list that has no voters, or that has observers
    // and too few voters, because its parser fails before the voters are counted.
    const isMarshallingError =
      newMembers !== null && (votersMin === 1 || next.servers.length > voters);
    return new MembershipProblem(
      `an ensemble needs ${votersMin} or more voters${hint}`,
      isMarshallingError,
    );
  }
  const problem =
    newMembers === null
      ? checkLimits({
          ...next,
          servers: next.servers.filter((it) => !current.servers.includes(it)),
        })
      : (checkLimits(next) ?? findSharedAddress(next));
  if (problem !== null) return new LimitProblem(problem.reason);
  return formatMembership(next).length > TEXT_CHARS_MAX ? TOO_LONG : next;
}

function hasSecurePort({ servers }: Membership): boolean {
  return servers.some(({ secureClient }) => secureClient !== undefined);
}

function replaceAll(
  newMembers: string,
  version: number,
  rules: MembershipRules,
): Membership | MembershipProblem {
  const next = parseWithoutLimits(newMembers.replaceAll(',', '\n'), version);
  if (next instanceof MembershipProblem) return next;
  for (const server of next.servers) {
    const problem = checkAddressCount(server, rules);
    if (problem !== null) return problem;
  }
  return next;
}

/** ZooKeeper checks only the joining servers of an incremental change for shared addresses. */
function findSharedAddress({ servers }: Membership): MembershipProblem | null {
  const addresses = new AddressCheck([]);
  for (const server of servers) {
    const problem = addresses.add(server);
    if (problem !== null) return problem;
  }
  return null;
}

function checkAddressCount(server: ServerSpec, rules: MembershipRules): MembershipProblem | null {
  if (server.otherAddresses === undefined || rules.allowsMultipleAddresses) return null;
  const remedy = 'give one, or set multiAddress.enabled=true on all servers';
  return new MembershipProblem(`server.${server.sid} has several addresses; ${remedy}`);
}

/** Removes the leaving servers, and then adds or replaces the joining ones, one at a time. */
function changeIncrementally(
  current: Membership,
  { joiningServers, leavingServers }: Change,
  configVersion: number,
  rules: MembershipRules,
): Membership | MembershipProblem {
  if (current.groups.size > 0) {
    return new MembershipProblem('an ensemble with groups requires the full list of members');
  }
  const servers = new Map(current.servers.map((server) => [server.sid, server]));
  for (const word of splitAndTrim(leavingServers ?? '', ',')) {
    const sid = parseLong(word);
    if (sid instanceof MembershipProblem) return sid;
    servers.delete(sid);
  }
  const addresses = new AddressCheck([...servers.values()]);
  for (const line of splitAndTrim(joiningServers ?? '', ',')) {
    const server = parseJoiner(line);
    if (server instanceof MembershipProblem) return server;
    const problem = checkAddressCount(server, rules) ?? addresses.add(server);
    if (problem !== null) return problem;
    servers.set(server.sid, server);
  }
  const sorted = [...servers.values()].sort((a, b) => a.sid - b.sid);
  return { servers: sorted, groups: new Map(), weights: new Map(), configVersion };
}

function parseJoiner(line: string): ServerSpec | MembershipProblem {
  const [key, value, ...rest] = splitAndTrim(line, '=');
  if (key === undefined || value === undefined || rest.length > 0) {
    return new MembershipProblem('a joining server must be given as server.N=ADDRESSES');
  }
  const sid = parseLong(key.slice(key.lastIndexOf('.') + 1));
  if (sid instanceof MembershipProblem) return sid;
  const server = parseServer(sid, value);
  if (server instanceof MembershipProblem) return server;
  if (server.clientPort !== undefined || server.secureClient !== undefined) return server;
  return new MembershipProblem(`server.${sid} needs a client port, such as ;2181`);
}

/**
 * Checks the addresses of each new line against those of the other servers. It takes linear time,
 * because it runs before the ACL is checked.
 */
class AddressCheck {
  private readonly endpoints = new Map<number, ReadonlySet<string>>();
  private readonly users = new Map<string, Set<number>>();

  constructor(servers: readonly ServerSpec[]) {
    for (const server of servers) this.add(server);
  }

  /** Replaces an earlier line of the same server. */
  add(server: ServerSpec): MembershipProblem | null {
    const { sid } = server;
    for (const endpoint of this.endpoints.get(sid) ?? []) this.users.get(endpoint)?.delete(sid);
    const own = endpointsOf(server);
    this.endpoints.set(sid, own);
    let problem: MembershipProblem | null = null;
    for (const endpoint of own) {
      const users = this.users.get(endpoint) ?? new Set();
      const [other] = users;
      if (other !== undefined)
        problem ??= new MembershipProblem(`server.${other} and server.${sid} both use ${endpoint}`);
      this.users.set(endpoint, users.add(sid));
    }
    return problem;
  }
}

function endpointsOf(server: ServerSpec): ReadonlySet<string> {
  const endpoints = new Set<string>();
  const add = (host = '::', port = 0): void => {
    if (!SHARED_HOST.test(host)) endpoints.add(`${host.toLowerCase()}:${port}`);
  };
  for (const { host, quorumPort, electionPort } of peerAddressesOf(server)) {
    add(host, quorumPort);
    add(host, electionPort);
  }
  for (const client of [server, server.secureClient]) add(client?.clientHost, client?.clientPort);
  return endpoints;
}

/** Like ZooKeeper's StringUtils.split, which drops empty parts. */
function splitAndTrim(text: string, separator: string): string[] {
  return text
    .split(separator)
    .map((part) => part.trim())
    .filter((part) => part !== '');
}
