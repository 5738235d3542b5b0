/** Creates znodes and their ancestors, and finds the outcome of a create whose reply was lost. */

import type { CreatedNode } from '../../common/jute/reply-decoder.ts';
import { twinOf } from '../../core/locks/twins.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { CreateMode, isEphemeralMode, isSequentialMode } from '../../core/request/requests.ts';
import { SessionId } from '../../core/session-id.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import {
  CONTENDER_ACL,
  grantsDelete,
  INHERITED_ACL,
  isInherited,
} from '../../core/tree/acl/inheritance.ts';
import { childPath, nameOf, parentOf } from '../../core/tree/path.ts';
import { MultiError, ZooKeeperError } from '../session/client-error.ts';
import { formatHostPort } from '../session/connect-string.ts';
import { createRequest } from '../session/create-request.ts';
import { delay } from '../session/environment.ts';
import type { ZooKeeperClient } from '../session/zookeeper-client.ts';
import type { Created, Stat } from './api.ts';
import { badArguments } from './arguments.ts';
import { Connection } from './connection.ts';
import { type Deadline, NO_DEADLINE, onAbort } from './deadline.ts';
import { isError, isPlainNoAuth, PicketError, withOutcome } from './errors.ts';
import { requireParent, sendMulti, unmask } from './parent-acls.ts';
import { type Parent, type ParentPolicy, plainParents } from './parents.ts';
import { nullIfMissing, readChildren } from './reads.ts';
import { toStat } from './records.ts';
import type { Request } from './request-queue.ts';
import type { Session } from './session.ts';

const CLEANUP_RETRY_MS = 500;

export interface NewZnode {
  readonly path: string;
  readonly data: Uint8Array;
  readonly flags: number;
  /** Undefined inherits the parent's ACL. */
  readonly acl: AclList | undefined;
  readonly ttlMs?: number | undefined;
  /** If set, missing ancestors are created. */
  readonly parents?: ParentPolicy | undefined;
  /** Adds a UUID to a sequential name, as Curator does, to find the znode after a lost reply. */
  readonly isProtected?: boolean;
  /** A lock's contender must be deletable, and its creator can list it after a lost reply. */
  readonly isContender?: boolean;
  /** Also creates the contender's twin for kazoo (see twins.ts). */
  readonly hasTwin?: boolean;
  /** Default: `data`. */
  readonly twinData?: Uint8Array | undefined;
  /** If set, fails with SessionExpired instead of using a later session. */
  readonly session?: Session | undefined;
  /** A listing to send directly behind the create, so that it costs no round trip of its own. */
  readonly list?: (client: ZooKeeperClient) => Promise<string[]>;
  /** Replaces the plain create request. */
  readonly send?: ((client: ZooKeeperClient, acl: AclList) => Promise<CreatedNode>) | undefined;
}

export interface OwnZnode {
  readonly path: string;
  readonly session: Session;
  readonly twin?: string | undefined;
  /** May be missing if there is a twin: a multi reports no stat for an ephemeral znode. */
  readonly stat?: Stat | undefined;
  /** The zxid in the reply to a multi. Missing if that reply was lost. */
  readonly czxid?: number | undefined;
  /** The result of `list`. Missing if that has failed, or was not sent. */
  readonly names?: string[] | undefined;
}

type MultiCreated = Pick<OwnZnode, 'path' | 'twin' | 'czxid'> & Partial<CreatedNode>;

interface Ancestor extends Parent {
  readonly path: string;
  readonly acl: AclList;
}

export function createZnode(
  connection: Connection,
  znode: NewZnode & { readonly hasTwin?: false },
  deadline: Deadline,
): Promise<OwnZnode & Created>;
export function createZnode(
  connection: Connection,
  znode: NewZnode,
  deadline: Deadline,
): Promise<OwnZnode>;
export async function createZnode(
  connection: Connection,
  znode: NewZnode,
  deadline: Deadline,
): Promise<OwnZnode> {
  const { parents } = znode;
  const isProtected = znode.isProtected === true && isSequentialMode(znode.flags);
  const parent = parentOf(znode.path);
  const path = isProtected
    ? childPath(parent, `_c_${connection.env.uuid()}-${nameOf(znode.path)}`)
    : znode.path;
  checkInsideChroot(connection, path, znode.flags);
  const parentsAcl = znode.acl ?? INHERITED_ACL;
  const acl = znode.acl ?? (znode.isContender ? CONTENDER_ACL : INHERITED_ACL);
  // A container that has never had a child is never deleted. So a missing container, and its
  // missing ancestors, are created in one transaction with the znode.
  const isAtomic = parents?.(parent, parentsAcl, undefined).flags === CreateMode.container;
  let ancestors: Ancestor[] = [];
  for (;;) {
    // Deleting needs permission on the parent. A missing parent will be created with `acl`.
    if (znode.isContender && znode.acl)
      checkGrantsDelete(parent, (await readAcl(connection, parent, deadline)) ?? acl);
    try {
      const complete = { ...znode, path, acl, isProtected };
      const created = await createOnce(connection, complete, ancestors, deadline);
      for (const ancestor of ancestors) ancestor.onCreated?.(ancestor.acl);
      return created;
    } catch (error) {
      const index = ancestors.findIndex((it) => isError(error) && error.path === it.path);
      if (index !== -1 && isError(error, 'NodeExists')) {
        ancestors = ancestors.slice(index + 1);
        continue;
      }
      // The leader does not say why it has refused a contender.
      if (acl === CONTENDER_ACL && isPlainNoAuth(error)) {
        const existing = await readAcl(connection, parentOf(ancestors[0]?.path ?? path), deadline);
        if (existing !== null) checkGrantsDelete(parent, existing);
      }
      if (parents === undefined || !isError(error, 'NoNode'))
        throw blameAncestor(error, parentOf(ancestors[index]?.path ?? path));
    }
    const missing = parentOf(ancestors[0]?.path ?? path);
    if (isAtomic && missing !== '/')
      ancestors.unshift(await describeAncestor(connection, missing, parents, parentsAcl, deadline));
    else await ensurePath(connection, missing, parents, parentsAcl, deadline);
  }
}

/** Deletes a uniquely named ephemeral and its twin, retrying until they or the session are gone. */
export async function deleteOwn(
  connection: Connection,
  { path, twin, session }: OwnZnode,
): Promise<void> {
  const pair = twin === undefined ? [] : [path, twin];
  const send = (client: ZooKeeperClient): Promise<unknown> =>
    twin === undefined
      ? client.delete(path)
      : client.multi(pair.map((it) => ({ type: OpCode.delete, path: it, version: -1 })));
  try {
    await retryCleanup(connection, () => connection.read(path, NO_DEADLINE, send, session));
  } catch (error) {
    if (session.endReason !== undefined) return;
    if (!isError(error, 'NoNode')) throw error;
    // Another client may have deleted only one of the two.
    await Promise.all(pair.map((it) => deleteOwn(connection, { path: it, session })));
  }
}

/** Retries a cleanup step while the server is overloaded or read-only. */
export async function retryCleanup<T>({ env }: Connection, step: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await step();
    } catch (error) {
      if (!isError(error, 'NotReadOnly', 'ThrottledOp')) throw error;
    }
    await delay(env, CLEANUP_RETRY_MS);
  }
}

/** Rejects a sequential create of "/": the server would append the counter to the chroot's name. */
export function checkInsideChroot({ chroot }: Connection, path: string, flags: number): void {
  if (path === '/' && chroot !== '' && isSequentialMode(flags)) {
    throw badArguments('a sequential znode directly below a chroot needs a name', path);
  }
}

/**
 * The ACL for a missing ancestor whose nearest existing one is at or above `path`. `znodeAcl` is
 * that of the new znode. If it is explicit, it replaces the entries that the client may not see.
 */
async function inheritedAcl(
  connection: Connection,
  path: string,
  deadline: Deadline,
  znodeAcl: AclList,
): Promise<AclList> {
  if (isInherited(znodeAcl)) return znodeAcl;
  const acl = await readAcl(connection, path, deadline).catch((error) => {
    if (isError(error, 'NoAuth')) return znodeAcl;
    throw error;
  });
  if (acl !== null) return unmask(acl, connection.logins, znodeAcl) ?? znodeAcl;
  if (path === '/') await createChroot(connection, znodeAcl, deadline, znodeAcl);
  return await inheritedAcl(connection, parentOf(path), deadline, znodeAcl);
}

async function readAcl(
  connection: Connection,
  path: string,
  deadline: Deadline,
): Promise<AclList | null> {
  try {
    const read = (client: ZooKeeperClient) => client.getAcl(path).catch(nullIfMissing);
    return (await connection.read(path, deadline, read))?.acl ?? null;
  } catch (error) {
    throw blameAncestor(error, path);
  }
}

/** Explains a NoAuth. The ancestor is often one that another program has created as a side effect. */
function blameAncestor(error: unknown, ancestor: string): unknown {
  if (!isPlainNoAuth(error)) return error;
  const detail =
    `the ACL of ${JSON.stringify(ancestor)} keeps this client from creating znodes below it; ` +
    'have its owner share it with setAcl, use another path, or check the login';
  return new PicketError('NoAuth', { ...error, detail });
}

function checkGrantsDelete(path: string, acl: AclList): void {
  if (grantsDelete(acl)) return;
  const detail = 'the ACL grants delete to nobody, so a lock could not be released; add "d" to it';
  throw new PicketError('NoAuth', { path, detail });
}

async function createOnce(
  connection: Connection,
  znode: NewZnode & { readonly acl: AclList },
  ancestors: readonly Ancestor[],
  deadline: Deadline,
): Promise<OwnZnode> {
  const { path, data, flags, ttlMs = 0, isProtected, isContender } = znode;
  const paths = pathsOf(znode);
  const isEphemeral = isEphemeralMode(flags);
  const isFindable = isProtected || flags === CreateMode.ephemeral;
  let sendingSession: Session | undefined;
  let isInDoubt = false;
  const send: Request<OwnZnode>['send'] = async (client, session, acls) => {
    const acl = acls.at(-1) ?? znode.acl;
    sendingSession = session;
    const sentAtMs = client.env.nowMs();
    const creating: Promise<MultiCreated> =
      ancestors.length > 0 || znode.hasTwin
        ? sendInMulti(client, znode, ancestors, acls)
        : (znode.send?.(client, acl) ??
          client.create2(path, data, { flags, acl: requireParent(path, acl), ttlMs }));
    // A read-only ZooKeeper server would refuse a later write before it answers this read.
    const list = client.state === 'CONNECTED' ? znode.list : undefined;
    const listing = list?.(client).catch(() => undefined);
    const created = await creating;
    session.lease.confirmWrite(sentAtMs);
    const names = listing && (await listing);
    return { ...created, stat: created.stat && toStat(created.stat), session, names };
  };
  try {
    for (;;) {
      try {
        const session = sendingSession ?? znode.session;
        return await connection.write(path, deadline, send, session, {
          isRecoverable: isContender,
          isAlwaysResent: isFindable,
          aclChanges: [...ancestors, ...paths.map((it) => ({ path: it, acl: znode.acl }))],
        });
      } catch (error) {
        if (!isError(error) || error.outcome === 'not-done' || sendingSession === undefined)
          throw error;
        isInDoubt = true;
        if (!isFindable || error.code !== 'ConnectionLoss') throw error;
      }
      const found = await findOwn(connection, znode, sendingSession, deadline);
      if (found !== null) return found;
      isInDoubt = false;
    }
  } catch (error) {
    if (!isInDoubt) throw error;
    // Delete the znode in the background. The caller never learns its name, and an abandoned lock
    // contender would block all others.
    const session = sendingSession;
    if (isProtected && isEphemeral && session !== undefined) {
      retryCleanup(connection, () => findOwn(connection, znode, session, NO_DEADLINE))
        .then((found) => (found === null ? undefined : deleteOwn(connection, found)))
        .catch((failure) => isError(failure, 'SessionExpired') || connection.report(failure));
    }
    throw withOutcome(error, 'unknown');
  }
}

/** The paths to create, without sequence numbers. */
function pathsOf({ path, hasTwin }: NewZnode): string[] {
  const twin = hasTwin ? twinOf(path) : undefined;
  return twin === undefined ? [path] : [path, twin];
}

/** The last ancestor must be a container. */
async function sendInMulti(
  client: ZooKeeperClient,
  znode: NewZnode & { readonly acl: AclList },
  ancestors: readonly Ancestor[],
  acls: readonly AclList[],
): Promise<MultiCreated> {
  const { data, twinData = data, flags, acl } = znode;
  const ops = [
    ...ancestors.map((it) => createRequest(OpCode.create, it.path, '', it)),
    ...pathsOf(znode).map((it, index) =>
      createRequest(OpCode.create, it, index === 0 ? data : twinData, { flags, acl }),
    ),
  ];
  let czxid: number | undefined;
  const onZxid = (zxid?: number): void => {
    czxid = zxid;
  };
  const results = await sendMulti(client, ops, acls, onZxid).catch((error) => {
    // The index of an operation would mean nothing to the caller.
    if (!(error instanceof MultiError)) throw error;
    throw new ZooKeeperError(error.code, error.path, { cause: error.cause });
  });
  const [path, twin] = results.slice(ancestors.length).map((it) => it.path ?? undefined);
  if (path && ancestors.length === 0) return { path, twin, czxid };
  const container = results[ancestors.length - 1];
  if (!container?.stat || !path) throw new ZooKeeperError(ErrorCode.marshallingError);
  // In a multi, only the container's result has a stat. It has the same zxids and times.
  const ephemeralOwner = SessionId.fromBigInt(isEphemeralMode(flags) ? client.sessionId : 0n);
  const counts = { cversion: 0, numChildren: 0, dataLength: data.length };
  return { path, twin, stat: { ...container.stat, ...counts, ephemeralOwner } };
}

/** Looks for the result of an unanswered create. */
function findOwn(
  connection: Connection,
  znode: NewZnode,
  session: Session,
  deadline: Deadline,
): Promise<OwnZnode | null> {
  const { path, isProtected } = znode;
  const find = async (client: ZooKeeperClient): Promise<OwnZnode | null> => {
    await session.lease.fence();
    if (!isProtected) {
      const stat = await client.exists(path);
      const isOwn = stat !== null && stat.ephemeralOwner.toString() === session.id;
      return isOwn ? { path, stat: toStat(stat), session } : null;
    }
    const parent = parentOf(path);
    const names = await readChildren(client, parent);
    const [found, twin] = pathsOf(znode)
      .flatMap((prefix) => names.find((it) => it.startsWith(nameOf(prefix))) ?? [])
      .map((name) => childPath(parent, name));
    if (found === undefined) return null;
    if (twin !== undefined) return { path: found, twin, session };
    // Another client has deleted one of the two.
    if (znode.hasTwin) return await client.delete(found).then(() => null, nullIfMissing);
    const stat = await client.exists(found);
    return stat && { path: found, stat: toStat(stat), session };
  };
  return connection.read(path, deadline, find, session);
}

async function ensurePath(
  connection: Connection,
  path: string,
  parents: ParentPolicy,
  znodeAcl: AclList,
  deadline: Deadline,
): Promise<void> {
  if (path === '/') {
    const { acl } = parents(path, znodeAcl, connection.aclOrDefault());
    return await createChroot(connection, acl, deadline, znodeAcl);
  }
  const { flags, acl } = await describeAncestor(connection, path, parents, znodeAcl, deadline);
  const send: Request<string>['send'] = async (client, _session, [final = acl]) =>
    client.create(path, '', { flags, acl: requireParent(path, final) });
  for (;;) {
    try {
      await connection.read(path, deadline, send, undefined, { aclChanges: [{ path, acl }] });
      return;
    } catch (error) {
      if (isError(error, 'NodeExists')) return;
      if (!isError(error, 'NoNode')) throw blameAncestor(error, parentOf(path));
    }
    await ensurePath(connection, parentOf(path), parents, znodeAcl, deadline);
  }
}

async function describeAncestor(
  connection: Connection,
  path: string,
  parents: ParentPolicy,
  znodeAcl: AclList,
  deadline: Deadline,
): Promise<Ancestor> {
  const parent = parents(path, znodeAcl, connection.aclOrDefault());
  const acl = parent.acl ?? (await inheritedAcl(connection, parentOf(path), deadline, znodeAcl));
  return { ...parent, path, acl };
}

/** Uses a second connection without a chroot, because the first cannot reach above its root. */
async function createChroot(
  connection: Connection,
  acl: AclList | undefined,
  deadline: Deadline,
  znodeAcl: AclList,
): Promise<void> {
  const { serverList, chroot, options, logins, listeners, dial, env } = connection;
  if (chroot === '') return;
  const hosts = serverList.ordered().map(formatHostPort).join();
  const timeoutMs = Math.max(1, deadline.atMs - env.nowMs());
  const isClosed = (): boolean => connection.state === 'closed';
  // Node.js never frees a signal of `AbortSignal.any` that has a listener, nor what that refers to.
  const stop = new AbortController();
  const { signal } = stop;
  const stopIfDue = (): void => {
    if (isClosed() || deadline.signal?.aborted) stop.abort(deadline.signal?.reason);
  };
  listeners.add(stopIfDue);
  const cancelAbort = onAbort(deadline.signal, stopIfDue);
  stopIfDue();
  const outerDeadline = { ...deadline, signal };
  let outer: Connection | undefined;
  try {
    outer = await Connection.open(
      hosts,
      { ...options, login: logins, signal, timeoutMs },
      dial,
      env,
    );
    const chrootAcl = acl ?? (await inheritedAcl(outer, chroot, outerDeadline, znodeAcl));
    await ensurePath(outer, chroot, plainParents, chrootAcl, outerDeadline);
  } catch (error) {
    // If the client is closed, the `sync` below reports that.
    if (!isClosed()) throw error;
  } finally {
    listeners.delete(stopIfDue);
    cancelAbort();
    await outer?.close();
  }
  // With the call's own deadline, a closing client would let the request through.
  await connection.read('/', isClosed() ? NO_DEADLINE : deadline, (it) => it.sync('/'));
}
