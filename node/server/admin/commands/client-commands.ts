/** AdminServer commands for client connections, sessions and watches. */
import type { SessionId } from '../../../core/session-id.ts';
import type { ConnectionView, ServerView } from '../view/view-types.ts';
import { addressText, connectionsOnPort, operationText } from '../words/stat.ts';
import { type AdminCommandContext, type Command, resetCommand } from './command.ts';
import { type JsonObject, LazyObject } from './json-text.ts';

export const CLIENT_COMMANDS: readonly Command[] = [
  { names: ['connections', 'cons'], run: connections },
  resetCommand(['connection_stat_reset', 'crst'], ({ control }) => control.resetConnections()),
  { names: ['dump'], run: dump },
  { names: ['watch_summary', 'wchs'], run: watchSummary },
  { names: ['watches', 'wchc'], run: watches },
  { names: ['watches_by_path', 'wchp'], run: watchesByPath },
];

export function formatBriefConnection(connection: ConnectionView): JsonObject {
  return {
    remote_socket_address: addressText(connection).slice(1),
    interest_ops: connection.isReading ? 1 : 0,
    outstanding_requests: connection.queued,
    packets_received: connection.received,
    packets_sent: connection.sent,
  };
}

export function listByPort(
  { connections }: ServerView,
  format: (connection: ConnectionView) => JsonObject,
): JsonObject {
  return {
    connections: mapLazily(connectionsOnPort(connections, false), format),
    secure_connections: mapLazily(connectionsOnPort(connections, true), format),
  };
}

function connections({ view }: AdminCommandContext): JsonObject {
  return listByPort(view, formatFullConnection);
}

function formatFullConnection(connection: ConnectionView): JsonObject {
  const { session } = connection;
  return {
    ...formatBriefConnection(connection),
    session_id: session === undefined ? 0 : asLong(session.id),
    last_operation: operationText(session?.lastOp),
    established: connection.establishedMs,
    session_timeout: session?.timeoutMs ?? 0,
    last_cxid: session?.lastCxid ?? -1,
    last_zxid: session?.lastZxid ?? -1,
    last_response_time: Math.trunc(session?.lastResponseMs ?? 0),
    last_latency: session?.lastLatencyMs ?? 0,
    min_latency: session?.latencyMs.min ?? 0,
    avg_latency: Math.trunc(session?.latencyMs.avg ?? 0),
    max_latency: session?.latencyMs.max ?? 0,
  };
}

function dump({ view }: AdminCommandContext): JsonObject {
  const { global } = view.sessions;
  const sets = global.kind === 'tracked' ? global.sets : [];
  return {
    expiry_time_to_session_ids: new LazyObject(
      sets.map(({ expiresAtMs, ids }) => [Math.round(expiresAtMs), mapLazily(ids, asLong)]),
    ),
    session_id_to_ephemeral_paths: pathsBySession(view.ephemerals),
  };
}

function watchSummary({ view }: AdminCommandContext): JsonObject {
  const { connections, paths, watches } = view.watchSummary;
  return { num_connections: connections, num_paths: paths, num_total_watches: watches };
}

function watches({ view }: AdminCommandContext): JsonObject {
  return { session_id_to_watched_paths: pathsBySession(view.watchesBySession) };
}

function watchesByPath({ view }: AdminCommandContext): JsonObject {
  const entries = mapLazily(
    view.watchesByPath,
    ([path, ids]) => [path, mapLazily(ids, asLong)] as const,
  );
  return { path_to_session_ids: new LazyObject(entries) };
}

function pathsBySession(groups: ServerView['ephemerals']): LazyObject {
  return new LazyObject(mapLazily(groups, ([id, paths]) => [asLong(id), paths] as const));
}

/** Java's long is signed: session ids are negative for server ids of 128 and above. */
function asLong(id: SessionId): bigint {
  return BigInt.asIntN(64, id.toBigInt());
}

/** There can be a million items, so each is mapped only when it is written. */
function* mapLazily<T, U>(items: Iterable<T>, map: (item: T) => U): Generator<U> {
  for (const item of items) yield map(item);
}
