/**
 * Compares the server lines of zoo.cfg with the current members, which are those of the last
 * reconfiguration.
 */
import {
  findServer,
  formatMembership,
  haveSameMembers,
  type Membership,
} from '../core/zab/membership/configuration.ts';
import type { PeerConfig } from './peer-config.ts';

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

/** The warning that a reconfiguration overrides zoo.cfg. Null if both list the same members. */
export function describeOverride(file: PeerConfig, inForce: Membership): string | null {
  if (haveSameMembers(file, inForce)) return null;
  const version = inForce.configVersion.toString(16);
  const source = `reconfiguration ${version}`;
  const text = `the current members are those of ${source}, not those in ${file.file}`;
  if (findServer(inForce, file.sid) === undefined) {
    return `${text}; server ${file.sid} is not among them, and runs as a non-voting follower`;
  }
  return `${text}; update the file, because it applies again after a disk replacement`;
}

/** The lines to paste into zoo.cfg. */
export function memberLines(members: Membership): string[] {
  return formatMembership(members).split('\n').slice(0, -1);
}
