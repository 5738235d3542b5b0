/** Reads sessions, their ephemeral znodes and their watches for dump, wchc and wchp. */
import type { SessionId } from '../../../core/session-id.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { Watcher } from '../../../core/tree/watches/watches.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import { ClientSession } from '../../sessions/client-session.ts';
import type { SessionsView } from './view-types.ts';

type SessionPaths = [SessionId, Iterable<string>];

const PATHS_PER_BATCH = 1000;

export function sessionsView(runtime: PeerRuntime): SessionsView {
  const { clients, config, leaderService, replica } = runtime;
  const { localSessions } = clients;
  // In-process clients have local sessions even if `localSessions` is off; list any that exist.
  const isAlwaysShown = config.localSessions !== 'off' || clients.isReadOnly;
  const hasLocal = localSessions !== null && (isAlwaysShown || localSessions.size > 0);
  return {
    global:
      leaderService === null
        ? { kind: 'known', sessions: replica.tree.sessions.entries() }
        : { kind: 'tracked', sets: leaderService.sessions.sets },
    local: hasLocal ? localSessions.sets : null,
  };
}

export function* listEphemerals({ replica }: PeerRuntime): Generator<SessionPaths> {
  const { tree } = replica;
  for (const [id] of tree.sessions.entries()) {
    if (tree.ephemeralsCountOf(id) > 0) yield [id, listEphemeralPaths(tree, id)];
  }
}

/** Uses a point-in-time walk, because the tree may change while the generator is suspended. */
function* listEphemeralPaths(tree: DataTree, id: SessionId): Generator<string> {
  const paths: string[] = [];
  const sink = { string: (path: string) => paths.push(path), latin1: () => undefined };
  const walk = tree.listEphemerals(id);
  try {
    do {
      walk.write(PATHS_PER_BATCH, sink);
      yield* paths.splice(0);
    } while (walk.remaining > 0);
  } finally {
    walk.close();
  }
}

export function* watchesBySession({ replica }: PeerRuntime): Generator<SessionPaths> {
  for (const [watcher, paths] of replica.watches.byWatcher()) {
    for (const id of sessionIdsOf([watcher])) yield [id, paths];
  }
}

export function* watchesByPath({ replica }: PeerRuntime): Generator<[string, Iterable<SessionId>]> {
  for (const [path, watchers] of replica.watches.byPath()) yield [path, sessionIdsOf(watchers)];
}

function* sessionIdsOf(watchers: Iterable<Watcher>): Generator<SessionId> {
  for (const watcher of watchers) if (watcher instanceof ClientSession) yield watcher.id;
}
