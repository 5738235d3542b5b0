/** Output of dump, dirs, wchs, wchc and wchp, as in ZooKeeper but listing oldest entries first. */
import { NO_SESSION, type SessionId } from '../../../core/session-id.ts';
import type { SessionSet } from '../../sessions/local-sessions.ts';
import type { ConnectionView, ServerView, SessionsView } from '../view/view-types.ts';
import { formatJavaDate } from './java-date.ts';
import { addressText } from './stat.ts';

export function dirsText({ conf }: ServerView): string {
  return `datadir_size: ${conf.dataDirBytes}\nlogdir_size: ${conf.dataLogBytes}\n`;
}

/** Generated in chunks, like all long responses: it can have 100,000 lines. */
export function* dumpText(view: ServerView): Generator<string> {
  yield 'SessionTracker dump:\n';
  yield* sessionsText(view.sessions);
  yield 'ephemeral nodes dump:\n';
  yield* ephemeralsText(view.ephemerals);
  yield 'Connections dump:\n';
  yield* connectionsText(view.connections);
}

export function* wchcText({ watchesBySession }: ServerView): Generator<string> {
  yield* groupsText(watchesBySession);
  yield '\n';
}

export function* wchpText({ watchesByPath }: ServerView): Generator<string> {
  yield* groupsText(watchesByPath);
  yield '\n';
}

export function wchsText({ watchSummary }: ServerView): string {
  const { connections, paths, watches } = watchSummary;
  return `${connections} connections watching ${paths} paths\nTotal watches:${watches}\n`;
}

function* sessionsText({ local, global }: SessionsView): Generator<string> {
  if (local !== null) {
    yield 'Local ';
    yield* sessionSetsText(local);
  }
  if (global.kind === 'known') {
    const sessions = Array.from(global.sessions);
    yield `Global Sessions(${sessions.length}):\n`;
    for (const [id, timeoutMs] of sessions) yield `${id}\t${timeoutMs}ms\n`;
    return;
  }
  // As in ZooKeeper, print "Global" only if local sessions are listed too.
  if (local !== null) yield 'Global ';
  yield* sessionSetsText(global.sets);
}

function* sessionSetsText(sets: readonly SessionSet[]): Generator<string> {
  const items = sets.map(({ expiresAtMs, ids }) => ({ expiresAtMs, items: ids }));
  yield 'Session ';
  yield* setsText(items, String);
}

function* ephemeralsText(ephemerals: ServerView['ephemerals']): Generator<string> {
  const owners = Array.from(ephemerals);
  yield `Sessions with Ephemerals (${owners.length}):\n`;
  yield* groupsText(owners, ':');
}

function* connectionsText(connections: readonly ConnectionView[]): Generator<string> {
  const byTime = new Map<number, ConnectionView[]>();
  for (const connection of connections) {
    const set = byTime.get(connection.expiresAtMs);
    if (set === undefined) byTime.set(connection.expiresAtMs, [connection]);
    else set.push(connection);
  }
  const sets = Array.from(byTime, ([expiresAtMs, items]) => ({ expiresAtMs, items }));
  sets.sort((a, b) => a.expiresAtMs - b.expiresAtMs);
  yield 'Connections ';
  yield* setsText(sets, connectionText);
}

function connectionText(connection: ConnectionView): string {
  const id: SessionId = connection.session?.id ?? NO_SESSION;
  return `ip: ${addressText(connection)} sessionId: ${id}`;
}

/** Formats items grouped by expiry time, as ZooKeeper dumps its expiry queue. */
function* setsText<T>(
  sets: ReadonlyArray<{ readonly expiresAtMs: number; readonly items: readonly T[] }>,
  format: (item: T) => string,
): Generator<string> {
  const total = sets.reduce((sum, { items }) => sum + items.length, 0);
  yield `Sets (${sets.length})/(${total}):\n`;
  for (const { expiresAtMs, items } of sets) {
    yield `${items.length} expire at ${formatJavaDate(expiresAtMs)}:\n`;
    for (const item of items) yield `\t${format(item)}\n`;
  }
}

type Group = readonly [title: SessionId | string, members: Iterable<SessionId | string>];

function* groupsText(groups: Iterable<Group>, titleSuffix = ''): Generator<string> {
  for (const [title, members] of groups) {
    yield `${title}${titleSuffix}\n`;
    for (const member of members) yield `\t${member}\n`;
  }
}
