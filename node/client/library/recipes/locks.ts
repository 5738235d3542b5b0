/**
 * Locks, elections and semaphores in Curator's layouts. Each contender creates an ephemeral
 * sequential znode, and watches only the one that it has to wait for. In a lock or an election, a
 * twin holds off kazoo.
 */

import os from 'node:os';
import { KAZOO_MUTEX_SUFFIX } from '../../../core/locks/lock-layouts.ts';
import { CreateMode } from '../../../core/request/requests.ts';
import { type AclList, Perms } from '../../../core/tree/acl/acl.ts';
import { childPath, nameOf } from '../../../core/tree/path.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { Contender, ContenderOptions, SemaphoreOptions, Stream, WatchEvent } from '../api.ts';
import { BOOLEAN, badArguments, RECIPE_RULES, type Rules, STRING } from '../arguments.ts';
import type { Connection } from '../connection.ts';
import { createZnode } from '../create.ts';
import { type Deadline, NO_DEADLINE, until } from '../deadline.ts';
import { isError, PicketError } from '../errors.ts';
import { recipeParents } from '../parents.ts';
import { nullIfMissing, readChildren, readZnode } from '../reads.ts';
import { toBytes } from '../records.ts';
import type { Session } from '../session.ts';
import type { Watches } from '../watches.ts';
import { HeldLock } from './held-lock.ts';

/** The part of a contender's name before its sequence number. */
export const MARKERS = {
  exclusive: 'lock-',
  shared: '__READ__',
  write: '__WRIT__',
  leader: 'latch-',
} as const;

export const CONTENDER_RULES: Rules = { ...RECIPE_RULES, ifAvailable: BOOLEAN, id: STRING };

/** Matches Curator's and kazoo's names, but no twin, whose contender counts. */
const CONTENDER = /^(?!~twin-).*(?:lock-|latch-|__(?:READ|WRIT|lock|rlock)__)\d{10}$/s;
const READER = /__(?:READ|rlock)__\d{10}$/;
const LEASE = /\d{10}$/;
const SEQUENCE_DIGITS = 10;

interface Place {
  /** The path that the application gave. */
  readonly root: string;
  /** The contender's path, without its UUID and sequence number. */
  readonly prefix: string;
  readonly hasTwin: boolean;
  /** Reads the contenders' names, in order. */
  readonly list: (client: ZooKeeperClient) => Promise<string[]>;
  readonly twinData?: (() => Uint8Array) | undefined;
}

/**
 * Resolves to true when it is the contender's turn, or to false if its znode is gone. `listed` is
 * the listing that came with the create's reply.
 */
type AwaitTurn = (own: HeldLock, listed: string[] | undefined) => Promise<boolean>;

/** A further znode on which it depends whether a contender keeps waiting. */
export interface WaitCondition {
  readonly path: string;
  /** Watches `path` with the session's watcher, and rejects to end the wait. */
  check(own: HeldLock): Promise<void>;
}

/** What a recipe adds to the wait for a lock. */
export interface LockHooks {
  readonly condition?: WaitCondition;
  readonly twinData?: () => Uint8Array;
  /** The contender has joined the queue. If it is released while it waits, it joins again. */
  readonly onQueued?: (own: HeldLock) => void;
  /** It is the contender's turn. False sends it to the end of the queue. */
  readonly accepts?: (own: HeldLock) => Promise<boolean>;
}

export async function acquireLock(
  connection: Connection,
  path: string,
  marker: string,
  options: ContenderOptions,
  deadline = waitDeadline(connection, options),
  root = path,
  { condition, twinData, onQueued, accepts }: LockHooks = {},
): Promise<HeldLock> {
  const list = (client: ZooKeeperClient) => readQueue(client, path);
  // kazoo never contends for a semaphore's inner mutex.
  const place = { root, prefix: childPath(path, marker), hasTwin: root === path, list, twinData };
  return await contend(connection, place, options, deadline, async (own, listed) => {
    onQueued?.(own);
    const ownName = nameOf(own.path);
    for (let names = listed; ; names = undefined) {
      names ??= await connection.read(path, deadline, list, own.session);
      const position = names.indexOf(ownName);
      if (position === -1) return false;
      const blocker = names
        .slice(0, position)
        .findLast((name) => !(READER.test(name) && READER.test(ownName)));
      if (blocker === undefined) return accepts?.(own) ?? true;
      if (options.ifAvailable) throw new PicketError('NotAvailable', { path });
      // Only another listing shows that the contender is still there: its watch can miss a deletion.
      await awaitChange(connection, own, childPath(path, blocker), deadline, condition);
    }
  });
}

/**
 * The layout of Curator's InterProcessSemaphoreV2. Each contender creates a znode below `leases`,
 * and the first `permits` of these hold the permits. Curator ignores the order and compares the
 * total, including waiters, with `permits`, so further waiters could block a Curator client while a
 * permit is free. A mutex therefore admits only one waiter at a time.
 */
export async function acquirePermit(
  watches: Watches,
  path: string,
  options: SemaphoreOptions,
): Promise<HeldLock> {
  const { connection } = watches;
  const deadline = waitDeadline(connection, options);
  const leases = childPath(path, 'leases');
  const list = async (client: ZooKeeperClient): Promise<string[]> =>
    (await Promise.all([readQueue(client, leases, LEASE), refuseKazoo(client, path)]))[0];
  const awaitTurn: AwaitTurn = async (own, listed) => {
    let changes: Stream<WatchEvent> | undefined;
    try {
      for (let names = listed; ; names = undefined) {
        names ??= await connection.read(leases, deadline, list, own.session);
        const position = names.indexOf(nameOf(own.path));
        if (position < options.permits) return position !== -1;
        if (options.ifAvailable) throw new PicketError('NotAvailable', { path });
        changes ??= watches.events(leases, false, undefined);
        await until(deadline, changes.next(), path);
      }
    } finally {
      await changes?.close();
    }
  };
  const place = { root: path, prefix: childPath(leases, 'lease-'), hasTwin: false, list };
  if (options.ifAvailable) return await contend(connection, place, options, deadline, awaitTurn);
  const mutexPath = childPath(path, 'locks');
  for (;;) {
    const mutex = await acquireLock(
      connection,
      mutexPath,
      MARKERS.exclusive,
      options,
      deadline,
      path,
    );
    try {
      const permit = await contendOnce(
        connection,
        place,
        options,
        deadline,
        awaitTurn,
        mutex.session,
      );
      if (permit !== null) return permit;
    } finally {
      mutex.release().catch((error) => connection.report(error));
    }
  }
}

export async function readContenders(client: ZooKeeperClient, path: string): Promise<Contender[]> {
  const contenders: Contender[] = [];
  for (const name of await readQueue(client, path)) {
    const contender = await readContender(client, childPath(path, name));
    if (contender !== null) contenders.push(contender);
  }
  return contenders;
}

export function watchLeader(
  watches: Watches,
  path: string,
  signal: AbortSignal | undefined,
): Stream<Contender | null> {
  const readLeader = async (client: ZooKeeperClient): Promise<Contender | null> => {
    const [first] = await readQueue(client, path);
    if (first === undefined) return null;
    return (await readContender(client, childPath(path, first))) ?? (await readLeader(client));
  };
  let lastKey: string | null | undefined;
  return watches.follow(path, 'changed', signal, async (stream) => {
    const leader = await watches.connection.read(path, NO_DEADLINE, readLeader);
    // The token alone can recur after the ensemble was wiped.
    const key = leader && `${leader.token} ${leader.path}`;
    if (key !== lastKey) stream.put(leader);
    lastKey = key;
  });
}

/** kazoo's Semaphore counts the children of `path` as holders, so the two cannot share permits. */
async function refuseKazoo(client: ZooKeeperClient, path: string): Promise<void> {
  const mutex = path + KAZOO_MUTEX_SUFFIX;
  // It lies outside of `path`, so this client may lack the permission to read it.
  if ((await client.exists(mutex).catch(() => null)) === null) return;
  const remedy = `use another path, or delete ${JSON.stringify(mutex)} if it no longer does`;
  throw badArguments(`kazoo's Semaphore uses this path, and counts differently; ${remedy}`, path);
}

/** Waiting has no time limit by default. With `ifAvailable`, the client's call timeout applies. */
export function waitDeadline(connection: Connection, options: ContenderOptions): Deadline {
  const isLimited = options.timeoutMs !== undefined || options.ifAvailable;
  return isLimited ? connection.deadline(options) : { ...NO_DEADLINE, signal: options.signal };
}

/** A contender that loses its znode or session while it waits joins the end of the queue. */
async function contend(...args: Parameters<typeof contendOnce>): Promise<HeldLock> {
  for (;;) {
    const lock = await contendOnce(...args);
    if (lock !== null) return lock;
  }
}

async function contendOnce(
  connection: Connection,
  { root, prefix, hasTwin, list, twinData }: Place,
  options: ContenderOptions,
  deadline: Deadline,
  awaitTurn: AwaitTurn,
  session?: Session,
): Promise<HeldLock | null> {
  const znode = {
    path: prefix,
    data: toBytes(options.id ?? os.hostname()),
    flags: CreateMode.ephemeralSequential,
    parents: recipeParents(root, options),
    acl: connection.aclOrDefault(options.acl),
    isProtected: true,
    isContender: true,
    hasTwin,
    twinData: twinData?.(),
    list,
    session,
  };
  let candidate: HeldLock | undefined;
  try {
    const { names, ...created } = await createZnode(connection, znode, deadline);
    const lock = new HeldLock(connection, created);
    candidate = lock;
    // An inherited ACL is as readable as the listing. Only a read can tell for most others.
    if (znode.acl !== undefined && !letsCreatorRead(znode.acl))
      await until(deadline, lock.created());
    if (!(await awaitTurn(lock, names)) || !(await lock.grant(deadline))) return null;
    candidate = undefined;
    return lock;
  } catch (error) {
    if (isError(error, 'SessionExpired')) return null;
    throw error;
  } finally {
    candidate?.release().catch((error) => connection.report(error));
  }
}

function letsCreatorRead(acl: AclList): boolean {
  return acl.some(({ id, perms }) => perms & Perms.read && ['world', 'auth'].includes(id.scheme));
}

/** Waits until the blocker, the contender's or the condition's znode changes, or the session ends. */
async function awaitChange(
  connection: Connection,
  own: HeldLock,
  blocker: string,
  deadline: Deadline,
  condition: WaitCondition | undefined,
): Promise<void> {
  const { session } = own;
  const cleanups: (() => void)[] = [];
  const changed = new Promise((resolve) => {
    cleanups.push(session.listen(blocker, resolve), session.listen(own.path, resolve));
    if (condition) cleanups.push(session.listen(condition.path, resolve));
  });
  try {
    await condition?.check(own);
    // `exists` would leave a watch behind if the blocker is already gone.
    const watch = (client: ZooKeeperClient) =>
      client.getData(blocker, session.watcher).catch(nullIfMissing);
    const reply = await connection.read(blocker, deadline, watch, session);
    // The contender's own watch may have come too late, or been refused.
    if (reply !== null && (await own.created()) !== null) await until(deadline, changed);
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}

/** The contenders' names, in order. */
export async function readQueue(
  client: ZooKeeperClient,
  path: string,
  pattern = CONTENDER,
): Promise<string[]> {
  const sequenceOf = (name: string): number => Number(name.slice(-SEQUENCE_DIGITS));
  const names = await readChildren(client, path, pattern);
  return names.sort((a, b) => sequenceOf(a) - sequenceOf(b));
}

async function readContender(client: ZooKeeperClient, path: string): Promise<Contender | null> {
  const znode = await readZnode(client, path);
  return znode === null ? null : { id: znode.text(), path, token: znode.stat.czxid };
}
