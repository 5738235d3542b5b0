/** Implements `Client`: validates arguments and delegates each call to its implementation. */

import type { ChildPart } from '../../common/jute/replies.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { childPath } from '../../core/tree/path.ts';
import { ZooKeeperError } from '../session/client-error.ts';
import type { ZooKeeperClient } from '../session/zookeeper-client.ts';
import type * as api from './api.ts';
import {
  ARRAY,
  BOOLEAN,
  badArguments,
  CALL_RULES,
  check,
  checkOptions,
  checkPath,
  FUNCTION,
  integer,
  NAME,
  OBJECT,
  oneOf,
  READ_RULES,
  RECIPE_RULES,
  type Rules,
  STREAM_RULES,
  STRING,
  VERSION_RULES,
} from './arguments.ts';
import { listChildren, readPart } from './children.ts';
import { text } from './codecs.ts';
import type { Connection } from './connection.ts';
import { createZnode } from './create.ts';
import { NO_DEADLINE, until } from './deadline.ts';
import { deleteSubtree, deleteZnode } from './delete.ts';
import { isError, PicketError, withCallerStack } from './errors.ts';
import { plainParents, recipeParents } from './parents.ts';
import { PathQueue } from './path-queue.ts';
import { afterSync, nullIfMissing, readChildren, readZnode } from './reads.ts';
import { SubtreeCache, watchMembers } from './recipes/cache.ts';
import { register, ServiceProvider } from './recipes/discovery.ts';
import { acquireLeadership, LEAD_RULES } from './recipes/election.ts';
import { HeldLock } from './recipes/held-lock.ts';
import {
  acquireLock,
  acquirePermit,
  CONTENDER_RULES,
  MARKERS,
  readContenders,
  watchLeader,
} from './recipes/locks.ts';
import { acquirePeriod, PERIOD_MS_MAX, PERIOD_MS_MIN, PeriodTaken } from './recipes/once-per.ts';
import { EphemeralRegistration } from './recipes/registration.ts';
import { CodecNode } from './recipes/typed-node.ts';
import { UpdateTurns } from './recipes/update-turns.ts';
import {
  KIND_RULES,
  toAcl,
  toBytes,
  toCreateMode,
  toStat,
  toWireAcl,
  ZnodeRecord,
} from './records.ts';
import type { RequestDetails } from './request-queue.ts';
import { LatestStream } from './stream.ts';
import { TransactionBuilder } from './transaction.ts';
import { Watches } from './watches.ts';

const CONFIG_PATH = '/zookeeper/config';
const CREATE_RULES: Rules = { ...CALL_RULES, ...KIND_RULES, parents: BOOLEAN, protected: BOOLEAN };
const DELETE_RULES: Rules = { ...VERSION_RULES, recursive: BOOLEAN, keepEphemerals: BOOLEAN };
const LOCK_RULES: Rules = { ...CONTENDER_RULES, mode: oneOf('exclusive', 'shared', 'write') };
const PERIOD = integer(PERIOD_MS_MIN, PERIOD_MS_MAX);
const PERMITS = integer(1);
const RECONFIG_RULES: Rules = {
  add: ARRAY,
  remove: ARRAY,
  members: ARRAY,
  version: integer(-1, Number.MAX_SAFE_INTEGER),
};

export class LibraryClient implements api.Client {
  readonly #connection: Connection;
  readonly #watches: Watches;
  readonly #updates = new PathQueue();
  readonly #turns = new UpdateTurns();

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#watches = new Watches(connection);
  }

  get state(): api.ClientState {
    return this.#connection.state;
  }

  get sessionId(): string | null {
    return this.#connection.session.id;
  }

  get server(): string | null {
    return this.#connection.session.client.server ?? null;
  }

  get sessionTimeoutMs(): number {
    return this.#connection.session.client.sessionTimeoutMs;
  }

  close(): Promise<void> {
    return this.#connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  watchStatus(options?: api.StreamOptions): api.Stream<api.Status> {
    checkOptions(options, STREAM_RULES);
    const { listeners } = this.#connection;
    const stream = new LatestStream<api.Status>(this.#connection, options?.signal);
    const publish = (): void => {
      const { state, sessionId, server } = this;
      stream.put({ state, sessionId, server }, state);
    };
    listeners.add(publish);
    stream.onEnd(() => listeners.delete(publish));
    publish();
    return stream;
  }

  async login(login: api.Login, options?: api.CallOptions): Promise<void> {
    checkOptions(options, CALL_RULES);
    const deadline = this.#connection.deadline(options);
    await this.#connection.login(login, deadline);
    // Servers send no events for znodes that the login has made readable, so resync the watches.
    await until(deadline, this.#watches.resync());
  }

  async whoAmI(options?: api.CallOptions): Promise<api.Identity[]> {
    return await this.#read('/', options, (client) => client.whoAmI());
  }

  async get(path: string, options?: api.ReadOptions): Promise<api.Znode | null> {
    return await this.#read(path, options, (client) => readZnode(client, path));
  }

  async getMany(
    paths: readonly string[],
    options?: api.ReadOptions,
  ): Promise<(api.Znode | null)[]> {
    check('paths', paths, ARRAY);
    for (const path of paths) checkPath(path);
    if (paths.length === 0) return [];
    const ops = paths.map((path) => ({ type: OpCode.getData, path }));
    return await this.#read('/', options, async (client) =>
      (await client.multiRead(ops)).map((result, index) => {
        const path = ops[index]?.path ?? '';
        if (result.type === OpCode.getData) return new ZnodeRecord(path, result);
        return 'err' in result ? nullIfMissing(new ZooKeeperError(result.err, path)) : null;
      }),
    );
  }

  async stat(path: string, options?: api.ReadOptions): Promise<api.Stat | null> {
    const stat = await this.#read(path, options, (client) => client.exists(path));
    return stat === null ? null : toStat(stat);
  }

  async children(path: string, options?: api.ReadOptions): Promise<string[]> {
    return (await this.#read(path, options, (client) => listChildren(client, path))).sort();
  }

  /** For `picket ls`. It is static, so that it is no part of the library's interface. */
  static readPart(of: LibraryClient, path: string, cursor: string): Promise<ChildPart> {
    return of.#read(path, undefined, (client) => readPart(client, path, cursor));
  }

  async countDescendants(path: string, options?: api.ReadOptions): Promise<number> {
    return await this.#read(path, options, (client) => client.getAllChildrenNumber(path));
  }

  async ephemerals(prefix = '/', options?: api.CallOptions): Promise<string[]> {
    return (await this.#read(prefix, options, (client) => client.getEphemerals(prefix))).sort();
  }

  async getAcl(path: string, options?: api.ReadOptions): Promise<{ acl: api.Acl; stat: api.Stat }> {
    const { acl, stat } = await this.#read(path, options, (client) => client.getAcl(path));
    return { acl: toAcl(acl), stat: toStat(stat) };
  }

  async sync(options?: api.CallOptions): Promise<void> {
    await this.#read('/', options, (client) => client.sync('/'));
  }

  async create(
    path: string,
    data: api.Data = '',
    options: api.CreateOptions = {},
  ): Promise<api.Created> {
    checkOptions(options, CREATE_RULES);
    checkPath(path, options.sequential);
    const connection = this.#connection;
    const znode = {
      path,
      data: toBytes(data),
      flags: toCreateMode(options),
      ttlMs: options.ttlMs,
      acl: connection.aclOrDefault(options.acl),
      parents: options.parents ? plainParents : undefined,
      isProtected: options.protected ?? true,
    };
    const deadline = connection.writeDeadline(options);
    const create = () => createZnode(connection, znode, deadline);
    const created = await (options.parents ? connection.series(deadline, create) : create());
    return { path: created.path, stat: created.stat };
  }

  async set(path: string, data: api.Data, options?: api.VersionOptions): Promise<api.Stat> {
    const bytes = toBytes(data);
    return toStat(
      await this.#write(path, options, (it, version) => it.setData(path, bytes, version)),
    );
  }

  async setAcl(path: string, acl: api.Acl, options?: api.VersionOptions): Promise<api.Stat> {
    const list = toWireAcl(acl);
    const send = (client: ZooKeeperClient, version: number) => client.setAcl(path, list, version);
    return toStat(await this.#write(path, options, send, { aclChanges: [{ path, acl: list }] }));
  }

  async delete(path: string, options: api.DeleteOptions = {}): Promise<boolean> {
    checkPath(path);
    checkOptions(options, DELETE_RULES);
    const remove = options.recursive ? deleteSubtree : deleteZnode;
    const deadline = this.#connection.writeDeadline(options);
    return await remove(this.#connection, path, options.version ?? -1, deadline, options);
  }

  transaction(): api.Transaction {
    return new TransactionBuilder(this.#connection);
  }

  async getConfig(options?: api.ReadOptions): Promise<api.Znode> {
    const reply = await this.#read(CONFIG_PATH, options, (client) => client.getConfig());
    return new ZnodeRecord(CONFIG_PATH, reply);
  }

  async reconfig(change: api.Reconfiguration, options?: api.CallOptions): Promise<api.Znode> {
    check('change', change, OBJECT);
    checkOptions(change, RECONFIG_RULES);
    const { add, remove, members } = change;
    const request = {
      ...(add && { joiningServers: add.join(',') }),
      ...(remove && { leavingServers: remove.join(',') }),
      ...(members && { newMembers: members.join(',') }),
    };
    const reply = await this.#write(CONFIG_PATH, options, (client, version) =>
      client.reconfig({ ...request, configVersion: change.version ?? version }),
    );
    return new ZnodeRecord(CONFIG_PATH, reply);
  }

  node(path: string): api.TypedNode<string>;
  node<T>(path: string, codec: api.Codec<T>): api.TypedNode<T>;
  node(path: string, codec: api.Codec<unknown> = text): api.TypedNode<unknown> {
    return new CodecNode(this.#watches, this.#updates, this.#turns, path, codec);
  }

  watchChildren(path: string, options?: api.StreamOptions): api.Stream<string[]> {
    checkPath(path);
    checkOptions(options, STREAM_RULES);
    let last: string | undefined;
    return this.#watches.follow(path, 'changed', options?.signal, async (stream) => {
      const names = await this.#connection.read(path, NO_DEADLINE, (it) => readChildren(it, path));
      const joined = names.sort().join('/');
      if (joined !== last) stream.put(names);
      last = joined;
    });
  }

  watchEvents(
    path: string,
    options?: api.StreamOptions & { readonly recursive?: boolean | undefined },
  ): api.Stream<api.WatchEvent> {
    checkPath(path);
    checkOptions(options, { ...STREAM_RULES, recursive: BOOLEAN });
    return this.#watches.events(path, options?.recursive ?? false, options?.signal);
  }

  async cache(path: string, options?: api.CallOptions): Promise<api.Cache> {
    checkPath(path);
    checkOptions(options, CALL_RULES);
    return await SubtreeCache.open(this.#watches, path, this.#connection.deadline(options));
  }

  readonly lock = this.#acquireMethod<api.LockOptions>(LOCK_RULES, (path, options) =>
    acquireLock(this.#connection, path, MARKERS[options.mode ?? 'exclusive'], options),
  );

  readonly lead = this.#acquireMethod<api.LeadOptions>(
    LEAD_RULES,
    (path, options) => acquireLeadership(this.#watches, path, options),
    { isLeader: true },
  );

  readonly semaphore = this.#acquireMethod<api.SemaphoreOptions>(
    { ...CONTENDER_RULES, permits: PERMITS },
    (path, options) => {
      check('permits', options.permits, PERMITS);
      return acquirePermit(this.#watches, path, options);
    },
  );

  async oncePer(
    path: string,
    options: api.OncePerOptions,
    work: (lock: api.Lock) => unknown,
  ): Promise<boolean> {
    check('options', options, OBJECT);
    check('periodMs', options.periodMs, PERIOD);
    check('the callback', work, FUNCTION);
    const run = this.#acquireMethod({ ...RECIPE_RULES, id: STRING, periodMs: PERIOD }, () =>
      acquirePeriod(this.#connection, path, options),
    );
    try {
      await run(path, options, work);
      return true;
    } catch (error) {
      if (error instanceof PeriodTaken) return false;
      throw error;
    }
  }

  async contenders(path: string, options?: api.ReadOptions): Promise<api.Contender[]> {
    return await this.#read(path, options, (client) => readContenders(client, path));
  }

  watchLeader(path: string, options?: api.StreamOptions): api.Stream<api.Contender | null> {
    checkPath(path);
    checkOptions(options, STREAM_RULES);
    return watchLeader(this.#watches, path, options?.signal);
  }

  async join(
    path: string,
    id: string,
    data: api.Data = '',
    options: api.RecipeOptions = {},
  ): Promise<api.Registration<api.Data>> {
    checkPath(path);
    check('id', id, NAME);
    checkOptions(options, RECIPE_RULES);
    const member = childPath(path, id);
    return await EphemeralRegistration.open(this.#watches, member, data, toBytes, {
      ...options,
      parents: recipeParents(path, options),
    });
  }

  watchMembers(
    path: string,
    options?: api.StreamOptions,
  ): api.Stream<ReadonlyMap<string, api.Znode>> {
    checkPath(path);
    checkOptions(options, STREAM_RULES);
    return watchMembers(this.#watches, path, options?.signal);
  }

  async register(
    service: string,
    details: api.InstanceDetails,
    options: api.RegisterOptions = {},
  ): Promise<api.Registration<api.InstanceDetails>> {
    return await register(this.#watches, service, details, options);
  }

  async service(service: string, options: api.ServiceOptions = {}): Promise<api.Service> {
    return await ServiceProvider.open(this.#watches, service, options);
  }

  #read<T>(
    path: string,
    options: api.ReadOptions | undefined,
    read: (client: ZooKeeperClient) => Promise<T>,
  ): Promise<T> {
    checkPath(path);
    checkOptions(options, READ_RULES);
    return this.#connection.read(path, this.#connection.deadline(options), (client) =>
      afterSync(client, options?.sync, () => read(client)),
    );
  }

  #write<T>(
    path: string,
    options: api.VersionOptions | undefined,
    write: (client: ZooKeeperClient, version: number) => Promise<T>,
    details?: RequestDetails,
  ): Promise<T> {
    checkPath(path);
    checkOptions(options, VERSION_RULES);
    const send = (client: ZooKeeperClient) => write(client, options?.version ?? -1);
    const deadline = this.#connection.writeDeadline(options);
    return this.#connection.write(path, deadline, send, undefined, details);
  }

  /** Wraps `acquire` to validate its arguments and run an optional callback under the lock. */
  #acquireMethod<Options extends object>(
    rules: Rules,
    acquire: (path: string, options: Options) => Promise<HeldLock>,
    { isLeader = false } = {},
  ): api.Acquire<Options> {
    type Work = (lock: api.Lock) => unknown;
    const acquireAndRun = async (path: string, second?: Options | Work, third?: Work) => {
      const [options = {}, work] = typeof second === 'function' ? [{}, second] : [second, third];
      checkPath(path);
      checkOptions(options, rules);
      if (typeof second === 'function' && third !== undefined) {
        throw badArguments('the options go before the callback');
      }
      if (work !== undefined) check('the callback', work, FUNCTION);
      HeldLock.releaseLingering(this.#connection, path);
      let lock: HeldLock;
      try {
        lock = await acquire(path, options as Options);
      } catch (error) {
        if (!isError(error, 'Timeout', 'Aborted', 'Closed')) throw withCallerStack(error);
        // Report the lock's path: the contender znode is internal and is already being deleted.
        throw new PicketError(error.code, { path, detail: error.detail, cause: error.cause });
      }
      return work === undefined ? lock.releaseWhenInDoubt(path, isLeader) : await lock.run(work);
    };
    return acquireAndRun as api.Acquire<Options>;
  }
}
