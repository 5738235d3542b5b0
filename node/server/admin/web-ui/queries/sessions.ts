/**
 * Lists sessions. Every server has all global sessions and their ephemerals, but a connection, with
 * its address and watches, is known only to the server that holds it.
 */
import { isTwin } from '../../../../core/locks/twins.ts';
import type { SessionId } from '../../../../core/session-id.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import { parseZnodeData } from '../../../isos/json.ts';
import { leaseOf } from '../../../isos/service-instance.ts';
import type { ConnectionStats } from '../../../net/client/connection-stats.ts';
import type { PeerRuntime } from '../../../runtime/peer-runtime.ts';
import type { ClientSession } from '../../../sessions/client-session.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Session, SessionConnection, Sessions } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import type { AccessChecker } from './access-checker.ts';
import type { Scan } from './scan.ts';
import { ReachableSet } from './search.ts';

const { rowsMax } = WEB_UI_LIMITS;
const PATH_CHARS_MAX = 200_000;
/** Larger znodes are assumed not to be service registry entries, and are not parsed. */
const REGISTRY_ENTRY_BYTES_MAX = 8192;
const ROW_UNITS = 100;
/** Bounds the time for a row. Among a session's later ephemerals, twins count too. */
const TWIN_SCAN_MAX = 200;
const RATE_INTERVAL_MS = 1000;

/** Taken only while somebody looks, so that requests cost nothing extra. */
const rateSamples = new WeakMap<ConnectionStats, { atMs: number; count: number; rate: number }>();

/** One page of the sessions whose id, address or user contains `text`. */
export function* listSessions(
  runtime: PeerRuntime,
  access: AccessChecker,
  text: string,
  offset: number,
): Scan<Sessions> {
  const sessions: Session[] = [];
  const needle = text.toLowerCase();
  let [count, connected] = [0, 0];
  for (const [id, client] of allSessions(runtime)) {
    if (needle === '' || searchTextOf(id, client).includes(needle)) {
      const isOnPage = count >= offset && sessions.length < rowsMax;
      const session = isOnPage ? describeSession(runtime, access, id) : null;
      if (session !== null) sessions.push(session);
      if (isOnPage) yield ROW_UNITS;
      count += 1;
      if (client !== undefined) connected += 1;
    }
    yield WorkUnits.znode;
  }
  return { sessions, count, connected };
}

/** Null if this server does not know the session. */
export function describeSession(
  runtime: PeerRuntime,
  access: AccessChecker,
  id: SessionId,
): Session | null {
  const { replica, clients, config, leaderService } = runtime;
  const { tree } = replica;
  const client = clients.connectedSession(id);
  const timeoutMs = client?.timeoutMs ?? tree.sessions.get(id);
  if (timeoutMs === undefined) return null;
  const knownSid =
    client === undefined ? (leaderService?.sessions.ownerOf(id) ?? null) : config.sid;
  const [oldest] = tree.ephemeralNodesOf(id);
  const readable = oldest !== undefined && access.canRead(oldest.acl) ? oldest : null;
  const mayBeRegistryEntry = readable !== null && readable.dataLength <= REGISTRY_ENTRY_BYTES_MAX;
  const connection = client === undefined ? null : describeConnection(runtime, client);
  const times = [readable?.ctime, connection?.sinceMs].filter((it) => it !== undefined);
  return {
    id: String(id),
    timeoutMs,
    // The top byte of an id is the server that created the session.
    sid: knownSid ?? id.hi >>> 24,
    isSidCurrent: knownSid !== null,
    sinceMs: times.length === 0 ? null : Math.min(...times),
    ephemerals: tree.ephemeralsCountOf(id) - countTwins(tree, id),
    isLease: mayBeRegistryEntry && leaseOf(parseZnodeData(readable.dataView)) === String(id),
    connection,
  };
}

/**
 * Lists the session's ephemerals, up to a limit. Includes only those that the caller can reach by
 * listing from the root and may read, because the owner is part of the stat, which requires READ.
 */
export function* listEphemeralPaths(
  tree: DataTree,
  access: AccessChecker,
  id: SessionId,
): Scan<string[]> {
  const paths: string[] = [];
  let chars = 0;
  for (const node of tree.ephemeralNodesOf(id)) {
    const reachable = new ReachableSet(tree.get('/'), access);
    if (!isTwin(node.name) && access.canRead(node.acl) && reachable.has(node)) {
      chars += node.path.length;
      if (paths.push(node.path) === rowsMax || chars > PATH_CHARS_MAX) break;
    }
    yield (1 + reachable.units) * WorkUnits.znode;
  }
  return paths;
}

function countTwins(tree: DataTree, id: SessionId): number {
  let [seen, twins] = [0, 0];
  for (const { name } of tree.ephemeralNodesOf(id)) {
    if (++seen > TWIN_SCAN_MAX) break;
    if (isTwin(name)) twins += 1;
  }
  return twins;
}

type Listed = readonly [SessionId, ClientSession | undefined];

/** This server's network clients, then those of other servers, then its in-process clients. */
function* allSessions(runtime: PeerRuntime): Generator<Listed> {
  yield* connectedSessions(runtime, false);
  for (const [id] of runtime.replica.tree.sessions.entries()) {
    if (runtime.clients.connectedSession(id) === undefined) yield [id, undefined];
  }
  yield* connectedSessions(runtime, true);
}

function* connectedSessions(runtime: PeerRuntime, isInProcess: boolean): Generator<Listed> {
  const { clientPort, clients } = runtime;
  for (const connection of clientPort.connections) {
    const client = connection.isInProcess === isInProcess && clients.sessionOf(connection);
    if (client && clients.connectedSession(client.id) === client) yield [client.id, client];
  }
}

function describeConnection({ replica }: PeerRuntime, client: ClientSession): SessionConnection {
  const { stats } = client.connection;
  const { user = null, port = null } = client.login.identity;
  return {
    address: client.login.address,
    port,
    user,
    sinceMs: stats.establishedAtMs,
    watches: replica.watches.countOf(client),
    requests: stats.received,
    requestsPerSecond: recentRate(stats, Date.now()),
  };
}

function recentRate(stats: ConnectionStats, atMs: number): number {
  const last = rateSamples.get(stats);
  const elapsedMs = atMs - (last?.atMs ?? stats.establishedAtMs);
  if (last !== undefined && Math.abs(elapsedMs) < RATE_INTERVAL_MS) return last.rate;
  // `crst` resets the count.
  const added = Math.max(0, stats.received - (last?.count ?? 0));
  const rate = Math.round((10_000 * added) / Math.max(RATE_INTERVAL_MS, elapsedMs)) / 10;
  rateSamples.set(stats, { atMs, count: stats.received, rate });
  return rate;
}

function searchTextOf(id: SessionId, client: ClientSession | undefined): string {
  const user = client?.login.identity.user ?? '';
  return `${id} ${client?.connection.remote ?? ''} ${user.toLowerCase()}`;
}
