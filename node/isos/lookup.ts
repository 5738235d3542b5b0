/**
 * Reads the registry through a caller's in-process client, in batches so as not to block others.
 */
import { hasCode, ZooKeeperError } from '../client/client-error.ts';
import { shuffled } from '../client/client-options.ts';
import { ErrorCode } from '../core/request/error-code.ts';
import { nameOf, parentOf } from '../core/tree/path.ts';
import type { Exchange } from '../http/exchange.ts';
import { HttpError } from '../http/http-error.ts';
import type { InProcessClients } from '../sessions/in-process-clients.ts';
import type { Instance, RegistryChange, RegistryElement } from './api-types.ts';
import { fieldsOf, parseZnodeData } from './json.ts';
import { REGISTRY_LIMITS } from './limits.ts';
import { Level, levelOf, ROOT } from './paths.ts';
import type { Semaphore } from './semaphore.ts';
import { decodeInstance } from './service-instance.ts';

interface EntryRead {
  readonly state: RegistryChange;
  /** The paths of the children, sorted. */
  readonly below: readonly string[];
}

export class RegistryLookup {
  private readonly inner: InProcessClients;
  private readonly batches: Semaphore;
  private readonly exchange: Exchange;
  private bytes = 0;

  constructor(inner: InProcessClients, batches: Semaphore, exchange: Exchange) {
    this.inner = inner;
    this.batches = batches;
    this.exchange = exchange;
  }

  /** Reads `depth` levels of elements starting at `top`; null if `top` does not exist. */
  async element(top: string, depth: number): Promise<RegistryElement | null> {
    const found = new Map<string, RegistryElement>();
    let paths = [top];
    for (let level = levelOf(top); paths.length > 0; level += 1) {
      const next: string[] = [];
      const descends = level === Level.service || level + 1 < levelOf(top) + depth;
      for await (const { state, below } of this.readAll(paths, level < Level.instance)) {
        if (state.gone) continue;
        const parent = found.get(parentOf(state.path));
        if (state.instance !== undefined) {
          parent?.instances?.push(state.instance);
          continue;
        }
        const element = elementOf({ state, below }, descends);
        found.set(state.path, element);
        parent?.children?.push(element);
        if (descends) for (const path of below) next.push(path);
      }
      paths = next;
    }
    if (found.get(top)?.hidden) throw new ZooKeeperError(ErrorCode.noAuth, top);
    return found.get(top) ?? null;
  }

  async instance(path: string): Promise<Instance> {
    const { instance } = (await this.readOne(path, false)).state;
    if (instance === undefined) throw notFound(path);
    if (instance.hidden) throw new ZooKeeperError(ErrorCode.noAuth, path);
    return instance;
  }

  /** The endpoint of a random instance that is in service. */
  async any(service: string): Promise<string> {
    const { state, below } = await this.readOne(service, true);
    if (state.gone) throw notFound(service);
    if (state.hidden) throw new ZooKeeperError(ErrorCode.noAuth, service);
    let unusable: Instance | undefined;
    for (const path of shuffled(below)) {
      const { instance } = (await this.readOne(path, false)).state;
      if (instance?.endpoint && instance.enabled !== false) return instance.endpoint;
      unusable ??= instance;
    }
    if (unusable !== undefined) {
      const why = `${unusable.id} ${whyUnusable(unusable)}`;
      throw new HttpError(503, `No instance of ${service} is usable: ${why}.`);
    }
    const remedy =
      'endpoint' in fieldsOf(state.data)
        ? `an endpoint was sent without an id; register it with PUT ${service}/ID`
        : 'start one, or try again later';
    throw new HttpError(503, `No instance of ${service} is alive; ${remedy}.`);
  }

  async states(paths: readonly string[]): Promise<RegistryChange[]> {
    const states: RegistryChange[] = [];
    for await (const { state } of this.readAll(paths, false)) states.push(state);
    return states;
  }

  /** Releases the bytes reserved against the port's memory limit. */
  release(): void {
    this.exchange.release(this.bytes);
    this.bytes = 0;
  }

  private async *readAll(
    paths: readonly string[],
    withChildren: boolean,
  ): AsyncGenerator<EntryRead> {
    const { batchEntries } = REGISTRY_LIMITS;
    for (let at = 0; at < paths.length; at += batchEntries) {
      const batch = paths.slice(at, at + batchEntries);
      yield* await this.batches.run(() => {
        return Promise.all(batch.map((path) => this.read(path, withChildren)));
      });
    }
  }

  /** Also queues, because there can be more callers than in-process clients. */
  private readOne(path: string, withChildren: boolean): Promise<EntryRead> {
    return this.batches.run(() => this.read(path, withChildren));
  }

  private async read(path: string, withChildren: boolean): Promise<EntryRead> {
    const client = this.inner.clientFor(this.exchange.caller(), 'reading');
    const id = levelOf(path) === Level.instance ? nameOf(path) : null;
    try {
      const [{ data }, names] = await Promise.all([
        client.getData(path),
        withChildren ? client.getChildren(path) : [],
      ]);
      const below = names.sort().map((name) => `${path}/${name}`);
      this.count(below.reduce((sum, child) => sum + child.length, data?.length ?? 0));
      const value = parseZnodeData(data);
      const state = id === null ? { data: value } : { instance: decodeInstance(id, value) };
      return { state: { path, ...state }, below };
    } catch (error) {
      if (hasCode(error, ErrorCode.noNode)) return { state: { path, gone: true }, below: [] };
      if (!hasCode(error, ErrorCode.noAuth)) throw error;
      if (id === null) return { state: { path, hidden: true }, below: [] };
      return { state: { path, instance: { id, endpoint: null, hidden: true } }, below: [] };
    }
  }

  private count(bytes: number): void {
    if (this.bytes + bytes > REGISTRY_LIMITS.responseBytesMax) {
      throw new HttpError(413, 'The response is too large; request one system, or add ?depth=1.');
    }
    if (!this.exchange.hold(bytes))
      throw new HttpError(503, 'This server is busy; try another server.');
    this.bytes += bytes;
  }
}

export function notFound(path: string): HttpError {
  return new HttpError(404, `${path} does not exist; GET ${ROOT} lists all entries.`);
}

function whyUnusable({ hidden, endpoint }: Instance): string {
  if (hidden) return 'is protected by an ACL; log in as a user with read access';
  return endpoint === null ? 'has no URL; register it with one' : 'is out of service';
}

function elementOf({ state, below }: EntryRead, areChildrenRead: boolean): RegistryElement {
  if (state.hidden) return state;
  const level = levelOf(state.path);
  const isIncomplete = below.length === 0 && (level === Level.system || level === Level.ces);
  return {
    ...state,
    children: areChildrenRead ? [] : below.map((path) => ({ path })),
    instances: [],
    ...(isIncomplete ? { incomplete: true } : {}),
  };
}
