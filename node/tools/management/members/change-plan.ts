/**
 * Plans a membership change as a series of reconfigurations, each of which adds, removes or
 * changes one server, and finds the risks of that change.
 */

import { memberLines, replaceCommand } from '../../../common/config/members-in-force.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import {
  analyzeDomains,
  type Domains,
  formatCriticalDomain,
  type Reader,
} from '../../../core/boards/domains.ts';
import { toleratedFailures } from '../../../core/boards/spare.ts';
import {
  findServer,
  type Membership,
  sidsWithRole,
  verifierOf,
} from '../../../core/zab/membership/configuration.ts';
import { formatServerLine, type ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { majorityVerifier } from '../../../core/zab/quorum-verifier.ts';
import { isLoopback } from '../../../server/net/names.ts';
import { CommandError } from '../command/command-error.ts';

export interface Change {
  readonly leaving?: number | undefined;
  readonly joining?: ServerSpec | undefined;
  readonly promoted?: number | undefined;
}

export interface Step {
  readonly members: Membership;
  /** The server that must have caught up before this step. */
  readonly awaited: ServerSpec | undefined;
  /** The member that gets another address. It may be unable to catch up before this step. */
  readonly moved?: ServerSpec;
  readonly summary: string;
  /** The command that performs only this step, to resume an interrupted change. */
  readonly command: string;
}

const ADD_REMEDY = `. To add the new one: ${picket('members add')}`;

/** `online` are the members that serve. Throws CommandError if the change makes no sense. */
export function planChange(
  current: Membership,
  online: ReadonlySet<number>,
  change: Change,
): Step[] {
  if (current.groups.size > 0) {
    throw new CommandError(
      `the ensemble has groups; list all members with ${picket('cli reconfig')}`,
    );
  }
  const { leaving, joining, promoted } = change;
  if (promoted !== undefined)
    return planPromotion(current, online, requireMember(current, promoted, ADD_REMEDY));
  if (joining === undefined)
    return leaving === undefined ? [] : [remove(current, requireMember(current, leaving).sid)];
  const remaining = planRemainder(current, online, joining, leaving);
  if (remaining !== null) return remaining;
  checkJoiningServer(current, online, joining, leaving);
  if (leaving === undefined) return [add(current, joining)];
  if (leaving === joining.sid) return planNewLine(current, online, joining);
  // Add first, to preserve fault tolerance. If the old server is down, that would only enlarge the
  // quorum.
  if (online.has(leaving)) {
    const first = add(current, joining);
    return [first, remove(first.members, leaving)];
  }
  const first = remove(current, leaving, joining);
  return [first, add(first.members, joining)];
}

/**
 * Boards that have swapped addresses cannot move one at a time, because no two members may share an
 * address. Returns `current` with the other members at the hosts that the leader reaches them at.
 */
export function withSwappedHosts(
  current: Membership,
  moved: ServerSpec | undefined,
  actual: readonly Pick<ServerSpec, 'sid' | 'host'>[],
): Membership {
  if (!current.servers.some(({ sid, host }) => sid !== moved?.sid && host === moved?.host))
    return current;
  const servers = current.servers.map((server) => {
    const { host } = actual.find(({ sid }) => sid === server.sid && sid !== moved?.sid) ?? server;
    return { ...server, host, ...(server.clientHost === server.host && { clientHost: host }) };
  });
  return { ...current, servers };
}

/** The reasons to refuse the steps unless they are forced. `undialable` voters add no tolerance. */
export function findRisks(
  current: Membership,
  online: ReadonlySet<number>,
  steps: readonly Step[],
  domains: Domains,
  undialable: readonly number[] = [],
  reader?: Reader,
): string[] {
  const risks = new Set<string>();
  const tolerated = toleratedFailures(verifierOf(current), online);
  const serving = new Set(online);
  const reliable = () => new Set([...serving].filter((sid) => !undialable.includes(sid)));
  const reliablyTolerated = toleratedFailures(verifierOf(current), reliable());
  for (const { members, awaited } of steps) {
    if (awaited !== undefined) serving.add(awaited.sid);
    const counted = reliablyTolerated > 0 ? reliable() : serving;
    if (tolerated > 0 && toleratedFailures(verifierOf(members), counted) < 1)
      risks.add('the ensemble would tolerate no failure');
  }
  const [before = [], after = []] = [current, steps.at(-1)?.members ?? current].map((it) =>
    sidsWithRole(it.servers, 'participant'),
  );
  const dead = after.find((sid) => !serving.has(sid));
  // A fourth voter beside a dead one enlarges the quorum to every server that runs.
  const running = after.filter((sid) => serving.has(sid));
  if (
    dead !== undefined &&
    after.length > before.length &&
    running.length <= majorityVerifier(after).quorumSize
  ) {
    const remedy = `start it, or first run ${picket('members remove')} ${dead}`;
    risks.add(
      `server ${dead} is offline, so the larger quorum would need every other voter; ${remedy}`,
    );
  }
  const criticalIn = (members: Membership) =>
    analyzeDomains(verifierOf(members), domains, reader).lethal;
  const alreadyCritical = criticalIn(current).map(({ domain }) => domain);
  for (const critical of criticalIn(steps.at(-1)?.members ?? current)) {
    if (!alreadyCritical.includes(critical.domain))
      risks.add(formatCriticalDomain(critical, reader));
  }
  return [...risks];
}

/** The steps that are left if an earlier run of the command took some. Null if it took none. */
function planRemainder(
  current: Membership,
  online: ReadonlySet<number>,
  joining: ServerSpec,
  leaving = joining.sid,
): Step[] | null {
  const listed = findServer(current, joining.sid);
  const isRemoved = findServer(current, leaving) === undefined;
  if (listed === undefined) {
    // With an odd number of voters, none seems to be missing, and the id is more likely a typo.
    const lacksVoter = sidsWithRole(current.servers, 'participant').length % 2 === 0;
    if (!isRemoved || (leaving !== joining.sid && !lacksVoter)) return null;
    checkJoiningServer(current, online, joining, undefined);
    return [add(current, joining)];
  }
  if (formatServerLine(listed) !== formatServerLine(joining)) return null;
  if (!isRemoved && leaving !== joining.sid) return [remove(current, leaving, joining)];
  return online.has(joining.sid) ? [] : null;
}

/** Throws CommandError if `joining` cannot be added. */
function checkJoiningServer(
  current: Membership,
  online: ReadonlySet<number>,
  joining: ServerSpec,
  leaving: number | undefined,
): void {
  const { sid, host, quorumPort, electionPort } = joining;
  const listed = findServer(current, sid);
  const hasSameServerLine =
    listed !== undefined && formatServerLine(listed) === formatServerLine(joining);
  if (hasSameServerLine) {
    const help = helpCommand('operate/recovery#replacing-a-disk');
    const remedy = `for a new board or disk, see ${help}`;
    throw new CommandError(`server ${sid} already has this line; ${remedy}`);
  }
  if (listed !== undefined && sid !== leaving)
    throw new CommandError(`server ${sid} is a member already; use another id`);
  if (leaving !== undefined) requireMember(current, leaving, ADD_REMEDY);
  const ports = [quorumPort, electionPort];
  for (const other of current.servers) {
    const port = ports.find((it) => it === other.quorumPort || it === other.electionPort);
    const isFreed = other.sid === leaving && (other.sid === sid || !online.has(leaving));
    if (other.host !== host || port === undefined || isFreed) continue;
    const remedy = other.sid === leaving ? 'stop it first' : `check the line of server ${sid}`;
    throw new CommandError(`server ${other.sid} already uses port ${port} on ${host}; ${remedy}`);
  }
  const isLocal = (name: string): boolean => name === 'localhost' || isLoopback(name);
  if (host === '0.0.0.0' || host === '::')
    throw new CommandError(`${host} is a wildcard address; use the host name of server ${sid}`);
  if (isLocal(host) && !current.servers.some((it) => isLocal(it.host)))
    throw new CommandError(
      `the other servers cannot reach ${host}; use the host name of server ${sid}`,
    );
}

/** A member stays a member while its address or role changes, so a failure cannot lose a voter. */
function planNewLine(current: Membership, online: ReadonlySet<number>, line: ServerSpec): Step[] {
  const { sid, role } = line;
  const listed = requireMember(current, sid);
  const isPromoted = listed.role === 'observer' && role !== 'observer';
  const server = isPromoted ? { ...line, role: listed.role } : line;
  const members = {
    ...current,
    servers: current.servers.map((it) => (it === listed ? server : it)),
  };
  if (sidsWithRole(members.servers, 'participant').length === 0)
    throw new CommandError(`server ${sid} is the only voter`);
  const isMoved = formatServerLine({ ...listed, role }) !== formatServerLine(line);
  const step = {
    members,
    awaited: undefined,
    ...(isMoved && { moved: server }),
    summary: isMoved ? `changed the address of server ${sid}` : `made server ${sid} an observer`,
    command: replaceCommand(server),
  };
  if (!isPromoted) return [step];
  return [...(isMoved ? [step] : []), ...planPromotion(members, online, server)];
}

/**
 * Observers do not acknowledge proposals, so a promotion could not commit if the new quorum needs
 * the promoted server. In that case, the server is removed first, so that it reconnects as a
 * follower before it is added as a voter.
 */
function planPromotion(
  current: Membership,
  online: ReadonlySet<number>,
  observer: ServerSpec,
): Step[] {
  if (observer.role !== 'observer') return [];
  const removal = remove(current, observer.sid, observer);
  const voter = { ...observer, role: 'participant' } as const;
  const addition = { ...add(removal.members, voter), summary: `promoted server ${voter.sid}` };
  const others = new Set([...online].filter((sid) => sid !== voter.sid));
  const isNeededForQuorum = !verifierOf(addition.members).containsQuorum(others);
  return isNeededForQuorum ? [removal, addition] : [{ ...addition, awaited: observer }];
}

function requireMember(current: Membership, sid: number, remedy = ''): ServerSpec {
  const server = findServer(current, sid);
  if (server !== undefined) return server;
  const sids = current.servers.map((it) => it.sid).join(', ');
  throw new CommandError(`server ${sid} is not a member; the members are ${sids}${remedy}`);
}

function add(current: Membership, server: ServerSpec): Step {
  const members = { ...current, servers: [...current.servers, server] };
  const command = `${picket('members add')} '${memberLines({ ...members, servers: [server] })[0]}'`;
  return { members, awaited: server, summary: `added server ${server.sid}`, command };
}

function remove(current: Membership, sid: number, awaited?: ServerSpec): Step {
  const servers = current.servers.filter((server) => server.sid !== sid);
  if (sidsWithRole(servers, 'participant').length === 0)
    throw new CommandError(`server ${sid} is the only voter`);
  const command = `${picket('members remove')} ${sid}`;
  return { members: { ...current, servers }, awaited, summary: `removed server ${sid}`, command };
}
