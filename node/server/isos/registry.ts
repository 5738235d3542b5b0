/**
 * Entry point of the `isos` module, the service registry (called I0 in the ISoS model). Over HTTP,
 * systems declare themselves, services register and renew leases, and clients look them up. It must
 * never access a znode outside /ISoS, write to the tree to renew a lease, or keep alive a session
 * that a ZooKeeper client opened.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '../../client/session/client-error.ts';
import type { JsonObject } from '../../common/formats/json.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { ownerKind } from '../../core/tree/owner.ts';
import { parentOf } from '../../core/tree/path.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import type { Exchange } from '../http/exchange.ts';
import { HttpError } from '../http/http-error.ts';
import type { Site } from '../http/http-service.ts';
import type { Caller } from '../http/logins.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import type { InProcessClients } from '../sessions/in-process-clients.ts';
import { classOf } from './java-readers.ts';
import { normalizeBody } from './json.ts';
import { LeaderContact } from './leader-contact.ts';
import { REGISTRY_LIMITS } from './limits.ts';
import { LiveChanges, type LiveSubscriber } from './live-changes.ts';
import { type DetailsReader, notFoundError, RegistryLookup } from './lookup.ts';
import { INSTANCE_PATH_TEMPLATE, Level, levelOf, parseRegistryPath, ROOT } from './paths.ts';
import { allowOnly, DEPTH_MAX, parseDepth, parseTtlMs } from './query.ts';
import { type Lease, type Outcome, RegistryWriter } from './registry-writer.ts';
import { Semaphore } from './semaphore.ts';
import { leaseOf, parseRegistration } from './service-instance.ts';

/** Errors caused by a concurrent write or an election. The request is retried. */
const RETRYABLE = [
  ...[ErrorCode.nodeExists, ErrorCode.noNode, ErrorCode.badVersion],
  ...[ErrorCode.connectionLoss, ErrorCode.sessionExpired],
];
const ATTEMPTS_MAX = 8;

export class Registry implements Site {
  private readonly runtime: PeerRuntime;
  private readonly inProcessClients: InProcessClients;
  private readonly leader: LeaderContact;
  private readonly writer: RegistryWriter;
  private readonly changes: LiveChanges;
  private readonly batches = new Semaphore(REGISTRY_LIMITS.batchesMax);
  private readonly changeSemaphore = new Semaphore(REGISTRY_LIMITS.concurrentChangesMax);

  constructor(runtime: PeerRuntime, inProcessClients: InProcessClients) {
    this.runtime = runtime;
    this.inProcessClients = inProcessClients;
    this.leader = new LeaderContact(runtime, inProcessClients);
    this.writer = new RegistryWriter(runtime, inProcessClients);
    this.changes = new LiveChanges(runtime);
  }

  isApiPath(): boolean {
    return true;
  }

  async handle(exchange: Exchange): Promise<void> {
    const path = parseRegistryPath(exchange.path);
    exchange.allow('GET', ...(path === ROOT ? [] : ['PUT', 'DELETE']));
    const caller = exchange.caller();
    const { method, query } = exchange;
    const isNeeded = (): boolean => !exchange.isClosed;
    if (method === 'GET') return await this.get(exchange, path);
    if (method === 'DELETE') {
      allowOnly(query);
      await this.change(() => this.writer.remove(caller, path), isNeeded);
      return exchange.empty(204);
    }
    const rawBody = await exchange.jsonBody(REGISTRY_LIMITS.bodyBytesMax);
    const body = rawBody === undefined ? undefined : normalizeBody(rawBody);
    if (levelOf(path) < Level.instance) {
      allowOnly(query);
      const result = await this.change(() => this.writer.declare(caller, path, body), isNeeded);
      const hint = missingIdHint(path, body) ?? containerHint(this.runtime.replica.tree.get(path));
      return exchange.json(statusOf(result), { path, result, hint });
    }
    const ttlMs = this.clampTtl(parseTtlMs(query));
    const lease = { path, ttlMs, ...parseRegistration(body ?? {}) };
    const result = await this.register(caller, lease, isNeeded);
    const hint = payloadHint(lease, this.writer.payloadClassFor(lease));
    exchange.json(statusOf(result), { path, result, ttl: lease.ttlMs / 1000, hint });
  }

  /** A lease is a session, so its TTL is clamped to the session timeout limits. */
  clampTtl(ttlMs: number): number {
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.runtime.config;
    return Math.min(Math.max(ttlMs, minSessionTimeoutMs), maxSessionTimeoutMs);
  }

  async register(caller: Caller, lease: Lease, isNeeded: () => boolean): Promise<Outcome> {
    if (this.leader.isRecent && this.writer.renew(caller, lease)) return 'unchanged';
    return await this.write(() => this.writer.register(caller, lease, isNeeded), isNeeded);
  }

  /** Streams the subtree at `root`, then its changes, until disconnect or loss of quorum. */
  async streamChanges(exchange: Exchange, { root = ROOT, hasDetails = false }): Promise<void> {
    const subscriber: LiveSubscriber = { root, ids: exchange.caller().ids, changed: null };
    exchange.onClose(this.changes.add(subscriber));
    const nextEvent = (): Promise<readonly [string, unknown] | null> => {
      const { changed } = subscriber;
      subscriber.changed = new Set();
      const readEvent = async (lookup: RegistryLookup): Promise<[string, unknown] | null> => {
        if (changed === null) return ['tree', await lookup.readElement(root, DEPTH_MAX)];
        // Sorting puts parents before their children.
        return changed.size === 0
          ? null
          : ['changes', await lookup.readStates([...changed].sort())];
      };
      return this.read(exchange, readEvent, hasDetails ? this.readDetails : undefined);
    };
    let event = await nextEvent();
    const stream = exchange.events();
    while (!exchange.isClosed) {
      if (event !== null) stream.send(...event);
      await delay(REGISTRY_LIMITS.liveIntervalMs, null, { ref: false });
      event = stream.isBehind ? null : await nextEvent();
    }
  }

  private async get(exchange: Exchange, path: string): Promise<void> {
    const { query } = exchange;
    const level = levelOf(path);
    if (this.runtime.role !== 'looking') await this.leader.catchUp();
    if (level === Level.instance) {
      allowOnly(query);
      exchange.json(200, await this.read(exchange, (lookup) => lookup.readInstance(path)));
    } else if (level === Level.service && query.has('any')) {
      allowOnly(query, 'any');
      const endpoint = await this.read(exchange, (lookup) => lookup.pickEndpoint(path));
      exchange.send(200, 'text/plain; charset=utf-8', endpoint);
    } else if (query.has('live')) {
      allowOnly(query, 'live');
      await this.streamChanges(exchange, { root: path });
    } else {
      const depth = parseDepth(query);
      const element = await this.read(exchange, (lookup) => lookup.readElement(path, depth));
      if (element === null) throw notFoundError(path);
      exchange.json(200, element);
    }
  }

  private read<T>(
    exchange: Exchange,
    work: (lookup: RegistryLookup) => Promise<T>,
    readDetails?: DetailsReader,
  ): Promise<T> {
    const lookup = new RegistryLookup(this.inProcessClients, this.batches, exchange, readDetails);
    return this.withRetries(() => work(lookup).finally(() => lookup.release()));
  }

  readonly readDetails: DetailsReader = ({ ctime, ephemeralOwner }, value) => {
    const timeoutMs = this.runtime.replica.tree.sessions.get(ephemeralOwner) ?? null;
    const session = timeoutMs === null ? null : String(ephemeralOwner);
    const isLease = session !== null && leaseOf(value) === session;
    return { createdAtMs: ctime, session, timeoutMs, isLease };
  };

  private change<T>(work: () => Promise<T>, isNeeded: () => boolean): Promise<T> {
    return this.changeSemaphore.run(() => this.write(work, isNeeded));
  }

  private write<T>(work: () => Promise<T>, isNeeded: () => boolean): Promise<T> {
    return this.withRetries(async () => {
      await this.leader.sync();
      // Drop the write if the caller gave up: it may since have written a newer value elsewhere.
      if (!isNeeded()) throw new HttpError(503, 'The client disconnected.');
      return await work();
    });
  }

  private async withRetries<T>(work: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.leader.whileServing(work);
      } catch (error) {
        if (attempt === ATTEMPTS_MAX || !RETRYABLE.some((code) => hasCode(error, code)))
          throw error;
      }
    }
  }
}

function statusOf(outcome: Outcome): number {
  return outcome === 'created' ? 201 : 200;
}

/** Warns about a declaration that looks like a registration. Declarations accept any object. */
function missingIdHint(path: string, body: JsonObject = {}): string | undefined {
  if (!('endpoint' in body || ('address' in body && 'port' in body))) return undefined;
  const missing = INSTANCE_PATH_TEMPLATE.split('/').slice(levelOf(path) + 2);
  const remedy = `PUT {"endpoint":"URL"} to ${path}/${missing.join('/')}`;
  return `No instance was registered, because the instance id is missing; ${remedy}.`;
}

/** Warns that a declaration will not last. The kind of a znode cannot be changed. */
function containerHint(node: Znode | undefined): string | undefined {
  if (node === undefined || ownerKind(node.ephemeralOwner) !== 'container') return undefined;
  const remedy = 'to keep it, stop its instances, DELETE it and declare it again';
  return `${node.path} is a container, which is deleted with its last child; ${remedy}.`;
}

/** Warns that a registration was accepted but Curator will not see its payload. */
function payloadHint({ path, data }: Lease, payloadClass: string): string | undefined {
  const { payload = null } = data;
  if (payload === null || classOf(payload) === payloadClass) return undefined;
  return (
    'Curator and Spring do not see this payload, because an unknown class makes their lookups ' +
    `fail; if all readers have the class, set it as "payloadClass" of ${parentOf(path)}.`
  );
}
