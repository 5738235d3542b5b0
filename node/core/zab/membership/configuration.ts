/**
 * A quorum configuration, and its text in /zookeeper/config, election notifications, NEWLEADER and
 * the `conf` response. ZooKeeper servers parse the text, so it must match their format.
 */
import { counterOf } from '../../zxid.ts';
import { createQuorumVerifier, type QuorumVerifier } from '../quorum-verifier.ts';
import { formatServerLine, type ServerSpec, withFirstAddress } from './server-line.ts';

/** The members of the ensemble. Groups and weights are empty for a majority quorum. */
export interface Membership {
  /** Sorted by sid. Empty for a standalone server without a `server.N` line. */
  readonly servers: readonly ServerSpec[];
  /** Maps each group number to its sids. */
  readonly groups: ReadonlyMap<number, readonly number[]>;
  /** Each participant's weight, if there are groups. */
  readonly weights: ReadonlyMap<number, number>;
  /** The zxid of the last reconfiguration, or the version in a dynamic file's name; else 0. */
  readonly configVersion: number;
}

export interface Configuration extends Membership {
  /** The original text, unchanged. A ZooKeeper server may have written it. */
  readonly text: string;
  readonly verifier: QuorumVerifier;
}

export function toConfiguration(
  { servers, groups, weights, configVersion }: Membership,
  text?: string,
): Configuration {
  const membership = { servers, groups, weights, configVersion };
  return {
    ...membership,
    text: text ?? formatMembership(membership),
    verifier: verifierOf(membership),
  };
}

/**
 * Whether this version is the result of a reconfiguration. The initial configuration has version 0,
 * which the first ZooKeeper leader raises to (epoch, 0) without changing the members.
 */
export function isReconfiguration(version: number): boolean {
  return counterOf(version) !== 0;
}

/** Compares two configurations, ignoring the versions and all but each server's first address. */
export function haveSameMembers(a: Membership, b: Membership): boolean {
  const format = ({ servers, groups, weights }: Membership): string =>
    formatMembership({ servers: servers.map(withFirstAddress), groups, weights, configVersion: 0 });
  return format(a) === format(b);
}

export function findServer({ servers }: Membership, sid: number): ServerSpec | undefined {
  return servers.find((server) => server.sid === sid);
}

/**
 * `server.N=…` lines, then any `group.N=…` and `weight.N=…` lines, then `version=` in hexadecimal
 * without a newline. Sorted by sid, which matches ZooKeeper for sids below 16. With larger sids
 * ZooKeeper's order differs, which is harmless because servers compare the parsed configurations.
 */
export function formatMembership(membership: Membership): string {
  const servers = membership.servers.toSorted((a, b) => a.sid - b.sid);
  const lines = servers.map((server) => `server.${server.sid}=${formatServerLine(server)}`);
  for (const [group, members] of sortByKey(membership.groups)) {
    lines.push(`group.${group}=${[...members].sort((a, b) => a - b).join(':')}`);
  }
  for (const [sid, weight] of sortByKey(membership.weights)) lines.push(`weight.${sid}=${weight}`);
  lines.push(`version=${membership.configVersion.toString(16)}`);
  return lines.join('\n');
}

export function verifierOf(membership: Membership): QuorumVerifier {
  const { servers, groups, weights, configVersion: version } = membership;
  const participants = sidsWithRole(servers, 'participant');
  const observers = sidsWithRole(servers, 'observer');
  return createQuorumVerifier({ version, participants, observers, groups, weights });
}

export function sidsWithRole(servers: readonly ServerSpec[], role: ServerSpec['role']): number[] {
  return servers.filter((server) => server.role === role).map((server) => server.sid);
}

function sortByKey<Value>(map: ReadonlyMap<number, Value>): Array<[number, Value]> {
  return [...map].sort(([a], [b]) => a - b);
}
