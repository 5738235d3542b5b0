/**
 * Compares the server lines of zoo.cfg with the current members, which are those of the last
 * reconfiguration.
 */
import {
  findServer,
  formatMembership,
  haveSameMembers,
  type Membership,
} from '../../core/zab/membership/configuration.ts';
import { formatServerLine, type ServerSpec } from '../../core/zab/membership/server-line.ts';
import { picket } from '../formats/command-text.ts';
import type { PeerConfig } from './peer-config.ts';
import { boardCommand, playbookCommand } from './remedies.ts';

/** The configuration of a server once `members` is in force. */
export function withMembers(config: PeerConfig, members: Membership): PeerConfig {
  const { servers, groups, weights, configVersion } = members;
  const own = findServer(members, config.sid);
  const inForce = {
    ...config,
    servers,
    groups,
    weights,
    configVersion,
    isObserver: own?.role === 'observer',
  };
  // Keep the configured client port if the server line has none, or if the plain port is disabled.
  if (own?.clientPort === undefined || config.clientPort === 0) return inForce;
  const isAny = own.clientHost === '0.0.0.0' || own.clientHost === '::';
  return {
    ...inForce,
    clientPort: own.clientPort,
    clientPortAddress: isAny ? undefined : own.clientHost,
  };
}

/**
 * Whether zoo.cfg is up to date. With automatic voters, an empty server founds no ensemble, so its
 * file need only lead to another member: roles change, and boards join and leave elsewhere.
 */
export function matchesFile(file: PeerConfig, inForce: Membership): boolean {
  if (file.voters.max === 0) return haveSameMembers(file, inForce);
  const known = inForce.servers.filter(({ sid }) => findServer(file, sid));
  if (!findServer(inForce, file.sid) || known.length < Math.min(2, inForce.servers.length))
    return false;
  const servers = known.map((it) => ({ ...(findServer(file, it.sid) ?? it), role: it.role }));
  return haveSameMembers({ ...file, servers }, { ...inForce, servers: known });
}

/** The warning that a reconfiguration overrides zoo.cfg. Null if both list the same members. */
export function describeOverride(file: PeerConfig, inForce: Membership): string | null {
  if (matchesFile(file, inForce)) return null;
  const version = inForce.configVersion.toString(16);
  const source = `reconfiguration ${version}`;
  const text = `the current members are those of ${source}, not those in ${file.file}`;
  if (findServer(inForce, file.sid) === undefined) {
    return `${text}; server ${file.sid} is not among them, and runs as a non-voting follower`;
  }
  let how = file.voters.max > 0 ? `: ${boardCommand(file, 'invite --for 1')}` : '';
  if (file.installation === 'ansible')
    how = `. Correct the inventory, and run: ${playbookCommand('site')}`;
  const update = `update the file, because it applies again after a disk replacement${how}`;
  const commands = inForce.servers.flatMap(({ sid, host, role }) => {
    const line = findServer(file, sid);
    return line === undefined || line.host === host ? [] : replaceCommand({ ...line, role });
  });
  if (commands.length === 0) return `${text}; ${update}`;
  const store = `if the file has the right addresses, store them with ${commands.join(' and ')}`;
  return `${text}; ${store}; otherwise ${update}`;
}

/** The warning that a member is reached at its address in zoo.cfg. */
export function describeMove(stored: ServerSpec, inFile: ServerSpec): string {
  const fact = `server ${stored.sid} is at ${inFile.host}, as in zoo.cfg, not at ${stored.host}`;
  return `${fact}; store the new address with ${replaceCommand(inFile)}`;
}

/** The lines to paste into zoo.cfg. */
export function memberLines(members: Membership): string[] {
  return formatMembership(members).split('\n').slice(0, -1);
}

export function replaceCommand(server: ServerSpec): string {
  return (
    `${picket('members replace')} ${server.sid} ` +
    `'server.${server.sid}=${formatServerLine(server)}'`
  );
}
