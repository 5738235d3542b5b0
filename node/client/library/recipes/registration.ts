/**
 * Keeps an ephemeral znode in place across sessions. Registering replaces any other session's znode
 * at the path, which is usually left over from before a restart. After that, a registration
 * replaces only znodes that it created. Otherwise two running processes with the same id would keep
 * replacing each other's znode.
 */

import type { Cancel } from '../../../core/clock.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { CreateMode } from '../../../core/request/requests.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { INHERITED_ACL } from '../../../core/tree/acl/inheritance.ts';
import { nameOf } from '../../../core/tree/path.ts';
import { createRequest } from '../../session/create-request.ts';
import { RetryDelay } from '../../session/retry-delay.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { AclOptions, CallOptions, Registration } from '../api.ts';
import { CALL_RULES, checkOptions } from '../arguments.ts';
import type { Connection } from '../connection.ts';
import { createZnode, retryCleanup } from '../create.ts';
import { awaitBriefly, type Deadline, NO_DEADLINE, until } from '../deadline.ts';
import { isError, PicketError, withCallerStack, withOutcome } from '../errors.ts';
import { aclChangesOf, sendMulti } from '../parent-acls.ts';
import type { ParentPolicy } from '../parents.ts';
import { afterSync, nullIfMissing } from '../reads.ts';
import type { Session } from '../session.ts';
import type { Watches } from '../watches.ts';

/** A client's registrations by path. Two for the same path would both claim the znode. */
const registrations = new WeakMap<Connection, Map<string, Predecessor>>();

interface Predecessor {
  readonly closed: AbortSignal;
  /** Settles when all steps that the registration has queued so far have finished. */
  readonly lastStep: () => Promise<unknown>;
}

interface RegistrationOptions extends AclOptions {
  readonly parents: ParentPolicy;
}

export class EphemeralRegistration<T> implements Registration<T> {
  readonly id: string;
  readonly path: string;
  readonly #connection: Connection;
  private readonly encode: (value: T) => Uint8Array;
  private readonly acl: AclList | undefined;
  private readonly parents: ParentPolicy;
  /** The sessions in which this registration may have created its znode. */
  private readonly owners = new Set<string | null>();
  private readonly closed = new AbortController();
  /** A refused create is a transaction too. */
  private readonly retryDelay = new RetryDelay();
  private data: Uint8Array;
  private storedData: Uint8Array | undefined;
  /** The czxid of the znode that was at the path before this registration. */
  private foreignZxid: number | undefined;
  /** The tail of the queue in which claims, updates and the removal run one at a time. */
  private lastStep: Promise<unknown> = Promise.resolve();
  private unsubscribe: (() => void) | undefined;
  private cancelRetry: Cancel | undefined;
  private closing: Promise<void> | undefined;

  static async open<T>(
    watches: Watches,
    path: string,
    value: T,
    encode: (value: T) => Uint8Array,
    options: RegistrationOptions,
  ): Promise<Registration<T>> {
    const { connection } = watches;
    const registration = new EphemeralRegistration(connection, path, value, encode, options);
    const deadline = connection.deadline(options);
    const byPath = registrations.get(connection) ?? new Map<string, Predecessor>();
    const previous = byPath.get(path);
    if (previous !== undefined && !previous.closed.aborted) {
      throw new PicketError('NodeExists', {
        path,
        detail: 'this client has already registered it',
      });
    }
    const entry = { closed: registration.closed.signal, lastStep: () => registration.lastStep };
    registrations.set(connection, byPath.set(path, entry));
    try {
      // Wait for the previous registration of this path, which may not have deleted its znode yet
      // because it has no connection.
      if (previous !== undefined)
        await until(deadline, registration.enqueue(previous.lastStep), path);
      await registration.enqueue(() => registration.claim(deadline, true));
    } catch (error) {
      registration.close().catch(() => undefined);
      throw withCallerStack(withOutcome(error, 'not-done'));
    }
    registration.unsubscribe = watches.subscribe(path, {
      isRecursive: false,
      onEvent: () => registration.restore(),
      onError: (error) => connection.report(error),
    });
    return registration;
  }

  private constructor(
    connection: Connection,
    path: string,
    value: T,
    encode: (value: T) => Uint8Array,
    options: RegistrationOptions,
  ) {
    this.id = nameOf(path);
    this.path = path;
    this.#connection = connection;
    this.encode = encode;
    this.acl = connection.aclOrDefault(options.acl);
    this.parents = options.parents;
    this.data = encode(value);
  }

  async update(value: T, options?: CallOptions): Promise<void> {
    checkOptions(options, CALL_RULES);
    const { path } = this;
    const data = this.encode(value);
    const deadline = this.#connection.deadline(options);
    const step = this.enqueue(async () => {
      if (this.closed.signal.aborted) {
        throw new PicketError('Closed', { path, detail: 'the registration is closed' });
      }
      const previous = this.data;
      this.data = data;
      try {
        if (await this.claim(deadline, false)) return;
        throw new PicketError('NodeExists', { path, detail: 'another client has taken this id' });
      } catch (error) {
        this.data = previous;
        throw error;
      }
    });
    try {
      await until(deadline, step, path);
    } catch (error) {
      throw isError(error, 'Timeout', 'Aborted')
        ? withOutcome(error, 'unknown')
        : withCallerStack(error);
    }
  }

  close(): Promise<void> {
    if (this.closing === undefined) {
      this.closed.abort();
      this.unsubscribe?.();
      this.cancelRetry?.();
      const removed = this.enqueue(() => this.remove());
      const { env, session } = this.#connection;
      this.closing = awaitBriefly(env, removed, session.client.sessionTimeoutMs / 2);
    }
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private enqueue<R>(step: () => Promise<R>): Promise<R> {
    const result = this.lastStep.then(step);
    this.lastStep = result.catch(() => undefined);
    return result;
  }

  private restore(): void {
    this.cancelRetry?.();
    const { signal } = this.closed;
    this.enqueue(() => this.claim({ ...NO_DEADLINE, signal }, false)).catch((error) => {
      if (signal.aborted || this.#connection.state === 'closed') return;
      this.#connection.report(error);
      const { env } = this.#connection;
      const delayMs = this.retryDelay.nextMs(env.nowMs());
      // Several restores may have been queued, and each would start a series of retries.
      this.cancelRetry?.();
      this.cancelRetry = env.after(delayMs, () => this.restore(), 'background');
    });
  }

  /** Makes this session own the znode, with the current data. False if another client owns it. */
  private async claim(deadline: Deadline, isFirst: boolean): Promise<boolean> {
    for (;;) {
      try {
        const isOwner = await this.claimOnce(deadline, isFirst);
        this.retryDelay.reset();
        return isOwner;
      } catch (error) {
        const isInterrupted = isError(error, 'ConnectionLoss', 'SessionExpired');
        const isRace = isError(error, 'NodeExists', 'NoNode', 'BadVersion');
        if (!isInterrupted && !isRace) throw error;
      }
    }
  }

  private async claimOnce(deadline: Deadline, isFirst: boolean): Promise<boolean> {
    const { path, data } = this;
    const connection = this.#connection;
    const { stat, session } = await connection.read(path, deadline, async (client, session) => {
      return { stat: await afterSync(client, true, () => client.exists(path)), session };
    });
    const owner = stat?.ephemeralOwner.toString() ?? null;
    const flags = CreateMode.ephemeral;
    if (stat !== null && !isFirst && !this.owners.has(owner)) return false;
    if (stat?.ephemeralOwner.isNone) {
      const detail = 'a persistent znode has this name; delete it or choose another id';
      throw new PicketError('BadArguments', { path, detail });
    }
    if (stat !== null && owner === session.id && this.storedData === data) return true;
    // A znode that the application created itself has to be replaced to get the ACL.
    if (isFirst && !this.owners.has(owner)) this.foreignZxid = stat?.czxid;
    const hasAcl = this.acl === undefined || stat?.czxid !== this.foreignZxid;
    this.storedData = undefined;
    this.owners.add(session.id);
    if (stat === null) {
      const znode = {
        path,
        data,
        flags,
        parents: this.parents,
        acl: this.acl,
        session,
      };
      await createZnode(connection, znode, deadline);
    } else if (owner === session.id && hasAcl) {
      await connection.write(path, deadline, (it) => it.setData(path, data, stat.version), session);
    } else {
      const acl = this.acl ?? INHERITED_ACL;
      // One transaction, so that no reader finds the znode missing.
      const ops = [
        { type: OpCode.delete, path, version: stat.version },
        createRequest(OpCode.create, path, data, { flags, acl }),
      ];
      await connection.write(path, deadline, (it, _, acls) => sendMulti(it, ops, acls), session, {
        aclChanges: aclChangesOf(ops),
      });
    }
    this.storedData = data;
    this.owners.clear();
    this.owners.add(session.id);
    return true;
  }

  private async remove(): Promise<void> {
    const { path } = this;
    const connection = this.#connection;
    const removeOwn = async (client: ZooKeeperClient, session: Session): Promise<void> => {
      // An unanswered create may still take effect. After the fence, its outcome is final.
      if (this.storedData === undefined) await session.lease.fence();
      const stat = await client.exists(path);
      if (stat === null || !this.owners.has(stat.ephemeralOwner.toString())) return;
      await client.delete(path).catch(nullIfMissing);
    };
    try {
      if (this.owners.size > 0)
        await retryCleanup(connection, () => connection.read(path, NO_DEADLINE, removeOwn));
    } catch (error) {
      if (connection.state !== 'closed') throw error;
    } finally {
      const byPath = registrations.get(connection);
      if (byPath?.get(path)?.closed === this.closed.signal) byPath.delete(path);
    }
  }
}
