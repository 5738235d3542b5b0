/**
 * Parses the configurations in `reconfig` requests and in messages from other servers, as
 * ZooKeeper's `parseDynamicConfig` does. Configuration files have a separate parser, which reports
 * every problem with its line number.
 */
import { APACHE_SID_MAX } from '../../tree/sessions/session-id-generator.ts';
import { parseConfigVersion } from '../voter-list.ts';
import {
  type Configuration,
  type Membership,
  sidsWithRole,
  toConfiguration,
} from './configuration.ts';
import { isHost, parseServerLine, peerAddressesOf, type ServerSpec } from './server-line.ts';

export class MembershipProblem {
  readonly reason: string;
  /**
   * ZooKeeper returns MarshallingError instead of BadArguments for this problem, because it does
   * not check for it explicitly.
   */
  readonly isMarshallingError: boolean;

  constructor(reason: string, isMarshallingError = false) {
    this.reason = reason;
    this.isMarshallingError = isMarshallingError;
  }
}

const PROPERTY = /^([^=:\s]*)\s*[=:]?\s*(.*)$/s;
const MEMBER_KEY = /^(server\.|group|weight)/;
const HOST_CHARS_MAX = 255;
const WEIGHT_MAX = 1_000_000;

/** Null if the text is invalid or has no voter. */
export function parseConfiguration(text: string): Configuration | null {
  const membership = parseMembership(text, parseConfigVersion(text));
  if (membership instanceof MembershipProblem) return null;
  return sidsWithRole(membership.servers, 'participant').length === 0
    ? null
    : toConfiguration(membership, text);
}

/** Ignores the value of a `version` line. The result may have no voter. */
export function parseMembership(
  text: string,
  configVersion: number,
): Membership | MembershipProblem {
  const membership = parseWithoutLimits(text, configVersion);
  return membership instanceof MembershipProblem
    ? membership
    : (checkLimits(membership) ?? membership);
}

/** Accepts what ZooKeeper accepts. Use the result only after `checkLimits`. */
export function parseWithoutLimits(
  text: string,
  configVersion: number,
): Membership | MembershipProblem {
  const properties = parseProperties(text);
  const version = properties.get('version') ?? '0';
  properties.delete('version');
  for (const key of properties.keys()) {
    if (!MEMBER_KEY.test(key))
      return new MembershipProblem('each line must define a server, group or weight');
  }
  if (!/^[+-]?[\da-f]{1,16}$/i.test(version))
    return new MembershipProblem('the version is not a hexadecimal number', true);
  const servers = new Map<number, ServerSpec>();
  const groups = new Map<number, number[]>();
  const weights = new Map<number, number>();
  for (const [key, value] of properties) {
    const id = parseLong(key.slice(key.indexOf('.') + 1));
    if (id instanceof MembershipProblem) return id;
    if (key.startsWith('server.')) {
      const server = parseServer(id, value);
      if (server instanceof MembershipProblem) return server;
      servers.set(id, server);
      continue;
    }
    const numbers = [];
    for (const word of key.startsWith('group') ? value.replace(/:$/, '').split(':') : [value]) {
      const number = parseLong(word);
      if (number instanceof MembershipProblem) return number;
      numbers.push(number);
    }
    if (key.startsWith('group')) groups.set(id, numbers);
    else weights.set(id, numbers[0] ?? 1);
  }
  const sorted = [...servers.values()].sort((a, b) => a.sid - b.sid);
  const membership = { servers: sorted, groups, weights, configVersion };
  return groups.size + weights.size === 0 ? membership : checkHierarchy(membership);
}

/** Use the result only after `checkLimits`. */
export function parseServer(sid: number, value: string): ServerSpec | MembershipProblem {
  const parsed = parseServerLine(sid, value, true);
  if (typeof parsed === 'string')
    return new MembershipProblem(`server.${sid}: ${parsed}`, hasPortOutOfRange(value));
  return parsed.server;
}

/** Picket's rules for ids, addresses and weights, which ZooKeeper does not have. */
export function checkLimits({ servers, weights }: Membership): MembershipProblem | null {
  for (const server of servers) {
    const problem = checkServerLimits(server);
    if (problem !== null) return problem;
  }
  for (const [sid, weight] of weights) {
    if (weight < 0 || weight > WEIGHT_MAX) {
      return new MembershipProblem(`weight.${sid} must be from 0 to ${WEIGHT_MAX}`);
    }
  }
  if (weights.size === 0 || [...weights.values()].some((weight) => weight > 0)) return null;
  return new MembershipProblem('every weight is 0, so no quorum is possible');
}

function checkServerLimits(server: ServerSpec): MembershipProblem | null {
  const { sid } = server;
  if (sid < 0 || sid > APACHE_SID_MAX) {
    return new MembershipProblem(`the server id ${sid} must be from 0 to ${APACHE_SID_MAX}`);
  }
  const ports = peerAddressesOf(server).flatMap((it) => [it.quorumPort, it.electionPort]);
  if ([...ports, server.clientPort, server.secureClient?.clientPort].includes(0))
    return new MembershipProblem(`server.${sid}: each port must be from 1 to 65535`);
  const hosts = peerAddressesOf(server).map(({ host }) => host);
  hosts.push(server.clientHost ?? '::', server.secureClient?.clientHost ?? '::');
  if (hosts.every((host) => host.length <= HOST_CHARS_MAX && isHost(host))) return null;
  return new MembershipProblem(`server.${sid} has an invalid host name or address`);
}

function hasPortOutOfRange(line: string): boolean {
  const ports = Array.from(line.matchAll(/[:;](-?\d{1,9})(?=[:;|]|$)/g), ([, port]) =>
    Number(port),
  );
  return ports.some((port) => port < 0 || port > 65535);
}

/** Like Java's Long.parseLong. */
export function parseLong(text: string): number | MembershipProblem {
  if (/^[+-]?\d{1,18}$/.test(text)) return Number(text) || 0;
  return new MembershipProblem('an id or a weight is not a whole number', true);
}

/** Drops the servers that do not vote from groups and weights, and gives each voter a weight. */
function checkHierarchy(membership: Membership): Membership | MembershipProblem {
  const voters = sidsWithRole(membership.servers, 'participant');
  const grouped = new Set<number>();
  for (const sid of [...membership.groups.values()].flat()) {
    if (grouped.has(sid)) return new MembershipProblem(`server ${sid} is in more than one group`);
    grouped.add(sid);
  }
  const weights = new Map(voters.map((sid) => [sid, membership.weights.get(sid) ?? 1]));
  for (const sid of voters) {
    if (!grouped.has(sid)) return new MembershipProblem(`server ${sid} must be in a group`);
  }
  const groups = new Map<number, number[]>();
  for (const [group, sids] of membership.groups) {
    const members = sids.filter((sid) => weights.has(sid));
    if (members.length > 0) groups.set(group, members);
  }
  return { ...membership, groups, weights };
}

/** Java's properties format, without continuation lines and Unicode escapes. */
function parseProperties(text: string): Map<string, string> {
  const properties = new Map<string, string>();
  for (const line of text.split(/[\r\n]/).map((it) => it.trim())) {
    if (/^([#!]|$)/.test(line)) continue;
    const [, key = '', value = ''] = PROPERTY.exec(line) ?? [];
    properties.set(key, value.replace(/\\(.)/g, '$1'));
  }
  return properties;
}
