/** Reads the server, group and weight lines, and validates them as ZooKeeper does. */

import { isIPv4 } from 'node:net';
import { LIMITS } from '../../core/limits.ts';
import { APACHE_SID_MAX, SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { clientAddressOf } from '../../core/zab/membership/client-address.ts';
import { isHost, parseServerLine } from '../../core/zab/membership/server-line.ts';
import { hasTrait } from './keys/key-traits.ts';
import { hasAutomaticVoters } from './keys/self-care-keys.ts';
import type { Membership, ServerSpec } from './peer-config.ts';
import type { Settings } from './settings.ts';
import { parseSid, SID_RANGE } from './sid.ts';
import { normalizePunctuation } from './text-file.ts';

export interface ParsedMembership extends Membership {
  readonly isReplicated: boolean;
  /** False if a server line is invalid and therefore missing from `servers`. */
  readonly isComplete: boolean;
  /** Servers may be added later, so a key like `picket.power.N` needs no `server.N` line. */
  readonly isReconfigEnabled?: boolean;
  /** The file that contains the server, group and weight lines. */
  readonly source: Settings;
}

export function isMembershipKey(key: string): boolean {
  return hasTrait(key, 'member');
}

/**
 * `configVersion` is 0 unless `settings` comes from a dynamic configuration file. `mainFile` is
 * then the zoo.cfg that names it.
 */
export function readMembership(
  settings: Settings,
  standaloneEnabled: boolean,
  configVersion: number,
  mainFile = settings,
): ParsedMembership {
  const servers = readServers(settings);
  const invalidKeys = [...settings.entries()]
    .map(([key]) => key)
    .filter((key) => key.startsWith('server.') && settings.isInvalid(key));
  const base = { servers, configVersion, isComplete: invalidKeys.length === 0, source: settings };
  checkPortsDiffer(settings, servers);
  // Skip the ensemble checks: without the invalid lines, they would report spurious errors.
  if (invalidKeys.length > 0) {
    const isReplicated = servers.length + invalidKeys.length > 1;
    return { ...base, groups: new Map(), weights: new Map(), isReplicated };
  }
  const groups = readGroups(settings, servers);
  const weights = readWeights(settings, servers, groups);
  const isReplicated = checkSize(settings, servers, standaloneEnabled);
  // With automatic voters, the file may be outdated, so `picket check` counts the stored members.
  if (isReplicated && !hasAutomaticVoters(mainFile)) {
    const participants = servers.filter(({ role }) => role === 'participant').length;
    warnOfVoterCount(settings, `server.${servers[0]?.sid}`, participants, groups.size > 0);
  }
  return { ...base, groups, weights, isReplicated };
}

/**
 * A server can vote even if it never reaches one of the others, so an invalid host in another
 * server's line is only a warning. It is an error if `isRequired` returns true for that sid.
 */
export function checkHosts(
  { source, servers }: ParsedMembership,
  ownSid: number | undefined,
  isRequired: (sid: number) => boolean,
): void {
  for (const [key, sid] of numberedEntries(source, 'server')) {
    const host = servers.find((server) => server.sid === sid)?.host;
    if (host === undefined || source.isInvalid(key)) continue;
    const limit = `the id of a Picket server must be ${SID_RANGE}`;
    if (sid > SID_MAX && sid === ownSid) source.problem(key, limit);
    else if (sid > SID_MAX) source.warn(key, `can only be an Apache ZooKeeper server: ${limit}`);
    if (/^\d+(\.\d+)+$/.test(host) && !isIPv4(host)) {
      source.warn(
        key,
        `${host} is not an IPv4 address; write four numbers up to 255, without leading zeros`,
      );
    }
    if (isHost(host)) continue;
    const reason = source.explain(key) ?? `${host} is not a host name or address`;
    if (isRequired(sid)) source.problem(key, reason);
    else source.warn(key, reason);
  }
}

export function warnOfVoterCount(
  settings: Settings,
  key: string,
  participants: number,
  isHierarchical = false,
): void {
  if (participants <= 2) {
    const message =
      'the ensemble tolerates no server failure; fault tolerance needs at least 3 servers';
    const noun = participants === 1 ? 'participant' : 'participants';
    settings.warn(key, `${participants} ${noun}: ${message}`);
  } else if (participants % 2 === 0 && !isHierarchical) {
    const hint = `no more failures are tolerated than with ${participants - 1}; use an odd number`;
    settings.warn(key, `${participants} participants: ${hint}`);
  }
}

function readServers(settings: Settings): ServerSpec[] {
  const servers: ServerSpec[] = [];
  for (const [key, sid, value] of numberedEntries(settings, 'server')) {
    const parsed = parseServerLine(sid, normalizePunctuation(value));
    if (typeof parsed === 'string') {
      settings.problem(key, parsed);
      continue;
    }
    if (servers.some((server) => server.sid === sid)) {
      settings.problem(key, `another line also has the id ${sid}; give each server a unique id`);
      continue;
    }
    const { server, addresses } = parsed;
    if (addresses > 1) {
      const effect = `if ${parsed.server.host} is unreachable, so is this server for Picket`;
      settings.warn(key, `has ${addresses} addresses; only the first is used: ${effect}`);
    }
    if (server.secureClient !== undefined) {
      settings.warn(
        key,
        'its secure client port is only advertised; set secureClientPort to open it',
      );
    }
    servers.push(server);
  }
  return servers.sort((a, b) => a.sid - b.sid);
}

/** Detects two servers on the same address, typically a copied line with an unchanged host. */
function checkPortsDiffer(settings: Settings, servers: readonly ServerSpec[]): void {
  const sidsByAddress = new Map<string, number>();
  for (const server of servers) {
    const { sid, host, quorumPort, electionPort } = server;
    const addresses = [quorumPort, electionPort].map((port) => `${host}:${port}`);
    const client = clientAddressOf(server, 0);
    if (client.port > 0) addresses.push(`${client.host}:${client.port}`);
    for (const address of addresses) {
      const ownerSid = sidsByAddress.get(address.toLowerCase());
      if (ownerSid === undefined) sidsByAddress.set(address.toLowerCase(), sid);
      else settings.problem(`server.${sid}`, `${address} is already used by server.${ownerSid}`);
    }
  }
}

function readGroups(settings: Settings, servers: readonly ServerSpec[]): Map<number, number[]> {
  const groups = new Map<number, number[]>();
  const groupOf = new Map<number, number>();
  for (const [key, group, value] of numberedEntries(settings, 'group')) {
    const members: number[] = [];
    for (const word of value.replace(/:$/, '').split(':')) {
      const memberSid = parseSid(word, APACHE_SID_MAX);
      const server = servers.find(({ sid }) => sid === memberSid);
      if (server?.role !== 'participant') {
        const message = `${word.trim() || 'an empty id'} is not a participant`;
        if (memberSid === undefined) settings.problem(key, `${message}; must be like 1:2:3`);
        else settings.warn(key, `${message}, so it does not count in this group`);
        continue;
      }
      const other = groupOf.get(server.sid);
      if (other !== undefined)
        settings.problem(key, `server ${server.sid} is also in group ${other}`);
      groupOf.set(server.sid, group);
      members.push(server.sid);
    }
    if (members.length > 0) groups.set(group, members);
    else if (!settings.isInvalid(key)) settings.problem(key, 'has no participant; remove it');
  }
  if (groups.size > 0) {
    for (const { sid, role } of servers) {
      if (role === 'participant' && !groupOf.has(sid)) {
        settings.problem(
          `server.${sid}`,
          'is not in a group; with groups, every participant must be in one',
        );
      }
    }
  }
  return groups;
}

/** Each participant's weight, 1 by default. Empty without groups. */
function readWeights(
  settings: Settings,
  servers: readonly ServerSpec[],
  groups: ReadonlyMap<number, readonly number[]>,
): Map<number, number> {
  const participants = servers.filter(({ role }) => role === 'participant');
  const weights = new Map<number, number>(
    groups.size === 0 ? [] : participants.map(({ sid }) => [sid, 1]),
  );
  for (const [key, sid] of numberedEntries(settings, 'weight')) {
    const weight = settings.integer(key, { fallback: 1, min: 0, max: 1_000_000 });
    if (groups.size === 0) settings.problem(key, 'weights apply only to groups; add group.N lines');
    else if (!weights.has(sid))
      settings.warn(key, `has no effect: server ${sid} is not a participant`);
    else weights.set(sid, weight);
  }
  if (groups.size > 0 && [...weights.values()].every((weight) => weight === 0)) {
    settings.problem(
      'weight',
      'every weight is 0, so no quorum is possible; give a server a positive weight',
    );
  }
  return weights;
}

/** Checks the ensemble size as ZooKeeper does. Returns true for replicated mode. */
function checkSize(
  settings: Settings,
  servers: readonly ServerSpec[],
  standaloneEnabled: boolean,
): boolean {
  const participants = servers.filter(({ role }) => role === 'participant').length;
  const observers = servers.length - participants;
  const firstKey = `server.${servers[0]?.sid ?? 1}`;
  if (participants === 0) {
    if (observers > 0) settings.problem(firstKey, 'observers need participants; there are none');
    else if (!standaloneEnabled) {
      settings.problem('standaloneEnabled', 'false needs at least one server.N line');
    }
    return false;
  }
  if (participants === 1 && standaloneEnabled) {
    if (observers > 0) settings.problem(firstKey, 'observers need a quorum; add participants');
    else settings.warn(firstKey, 'is the only server, so it runs standalone, as in ZooKeeper');
    return false;
  }
  const { learnersMax } = LIMITS;
  if (servers.length > learnersMax + 1) {
    const problem = `${servers.length} members: a leader accepts ${learnersMax} others`;
    const message = `${problem}; list at most ${learnersMax + 1}`;
    settings.warn(`server.${servers.at(-1)?.sid}`, message, { code: 'too-many-members' });
  }
  return true;
}

/** Yields the `kind.N` entries with a valid N, and records a problem for the others. */
function* numberedEntries(settings: Settings, kind: string): Generator<[string, number, string]> {
  for (const [key, { value }] of settings.entries()) {
    if (!key.startsWith(`${kind}.`)) continue;
    const text = key.slice(kind.length + 1);
    const isGroup = kind === 'group';
    const number = parseSid(text, isGroup ? Number.MAX_SAFE_INTEGER : APACHE_SID_MAX);
    const range = isGroup ? 'a whole number' : SID_RANGE;
    if (number !== undefined) yield [key, number, value];
    else settings.problem(key, `the number after ${kind}. must be ${range}`);
  }
}

/** The sid in a key like `picket.power.N`. If it is invalid, records a problem instead. */
export function parseSidOfKey(
  settings: Settings,
  key: string,
  prefix: string,
  { servers, isComplete, isReconfigEnabled }: ParsedMembership,
): number | undefined {
  const text = key.slice(prefix.length);
  const sid = parseSid(text);
  // Reject spellings like 01, which would allow two lines for one server.
  if (sid === undefined || String(sid) !== text) {
    settings.problem(key, `the number after ${prefix} must be ${SID_RANGE}`);
  } else if (!isComplete || isReconfigEnabled || servers.some((server) => server.sid === sid))
    return sid;
  else settings.problem(key, `there is no line server.${sid}; specify an existing server`);
  return undefined;
}
