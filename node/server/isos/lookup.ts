/** Reads the registry with the caller's identity, in batches so that other requests can run. */
import { hasCode, ZooKeeperError } from '../../client/session/client-error.ts';
import { shuffleItems } from '../../client/session/host-rotation.ts';
import { fieldsOf } from '../../common/formats/json.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { nameOf, parentOf } from '../../core/tree/path.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Exchange } from '../http/exchange.ts';
import { HttpError } from '../http/http-error.ts';
import type { InProcessClients } from '../sessions/in-process-clients.ts';
import type { Instance, InstanceDetails, RegistryChange, RegistryElement } from './api-types.ts';
import { parseZnodeData } from './json.ts';
import { REGISTRY_LIMITS } from './limits.ts';
import { Level, levelOf, ROOT } from './paths.ts';
import type { Semaphore } from './semaphore.ts';
import { decodeInstance } from './service-instance.ts';

interface Entry {
  readonly state: RegistryChange;
  /** The paths of the children, sorted. */
  readonly childPaths: readonly string[];
}

export type DetailsReader = (stat: Stat, value: unknown) => InstanceDetails;

export class RegistryLookup {
  private readonly inProcessClients: InProcessClients;
  private readonly readSemaphore: Semaphore;
  private readonly exchange: Exchange;
  private readonly readDetails: DetailsReader | undefined;
  private bytes = 0;

  constructor(
    inProcessClients: InProcessClients,
    readSemaphore: Semaphore,
    exchange: Exchange,
    readDetails?: DetailsReader,
  ) {
    this.inProcessClients = inProcessClients;
    this.readSemaphore = readSemaphore;
    this.exchange = exchange;
    this.readDetails = readDetails;
  }

  /** Reads `depth` levels of elements starting at `root`; null if `root` does not exist. */
  async readElement(root: string, depth: number): Promise<RegistryElement | null> {
    const elements = new Map<string, RegistryElement>();
    let paths = [root];
    for (let level = levelOf(root); paths.length > 0; level += 1) {
      const next: string[] = [];
      const shouldDescend = level === Level.service || level + 1 < levelOf(root) + depth;
      for await (const { state, childPaths } of this.readAll(paths, level < Level.instance)) {
        if (state.gone) continue;
        const parent = elements.get(parentOf(state.path));
        if (state.instance !== undefined) {
          parent?.instances?.push(state.instance);
          continue;
        }
        const element = toElement({ state, childPaths }, shouldDescend);
        elements.set(state.path, element);
        parent?.children?.push(element);
        if (shouldDescend) for (const path of childPaths) next.push(path);
      }
      paths = next;
    }
    if (elements.get(root)?.hidden) throw new ZooKeeperError(ErrorCode.noAuth, root);
    return elements.get(root) ?? null;
  }

  async readInstance(path: string): Promise<Instance> {
    const { instance } = (await this.readOne(path, false)).state;
    if (instance === undefined) throw notFoundError(path);
    if (instance.hidden) throw new ZooKeeperError(ErrorCode.noAuth, path);
    return instance;
  }

  /** The endpoint of a random instance that is in service. */
  async pickEndpoint(service: string): Promise<string> {
    const { state, childPaths } = await this.readOne(service, true);
    if (state.gone) throw notFoundError(service);
    if (state.hidden) throw new ZooKeeperError(ErrorCode.noAuth, service);
    let unusable: Instance | undefined;
    for (const path of shuffleItems(childPaths)) {
      const { instance } = (await this.readOne(path, false)).state;
      if (instance?.endpoint && instance.enabled !== false) return instance.endpoint;
      unusable ??= instance;
    }
    if (unusable !== undefined) {
      const reason = `${unusable.id} ${unusableReason(unusable)}`;
      throw new HttpError(503, `No instance of ${service} is usable: ${reason}.`);
    }
    const remedy =
      'endpoint' in fieldsOf(state.data)
        ? `an endpoint was sent without an id; register it with PUT ${service}/ID`
        : 'start one, or try again later';
    throw new HttpError(503, `No instance of ${service} is alive; ${remedy}.`);
  }

  async readStates(paths: readonly string[]): Promise<RegistryChange[]> {
    const states: RegistryChange[] = [];
    for await (const { state } of this.readAll(paths, false)) states.push(state);
    return states;
  }

  /** Releases the response bytes reserved against the HTTP port's memory limit. */
  release(): void {
    this.exchange.release(this.bytes);
    this.bytes = 0;
  }

  private async *readAll(paths: readonly string[], withChildren: boolean): AsyncGenerator<Entry> {
    const { batchEntries } = REGISTRY_LIMITS;
    for (let offset = 0; offset < paths.length; offset += batchEntries) {
      const batch = paths.slice(offset, offset + batchEntries);
      yield* await this.readSemaphore.run(() => {
        return Promise.all(batch.map((path) => this.read(path, withChildren)));
      });
    }
  }

  /** Even one read takes the semaphore, so callers cannot exceed the in-process client limit. */
  private readOne(path: string, withChildren: boolean): Promise<Entry> {
    return this.readSemaphore.run(() => this.read(path, withChildren));
  }

  private async read(path: string, withChildren: boolean): Promise<Entry> {
    const client = this.inProcessClients.clientFor(this.exchange.caller(), 'reading');
    const id = levelOf(path) === Level.instance ? nameOf(path) : null;
    try {
      const [{ data, stat }, names] = await Promise.all([
        client.getData(path),
        withChildren ? client.getChildren(path) : [],
      ]);
      const childPaths = names.sort().map((name) => `${path}/${name}`);
      this.reserveBytes(childPaths.reduce((sum, child) => sum + child.length, data?.length ?? 0));
      const value = parseZnodeData(data);
      if (id === null) return { state: { path, data: value }, childPaths };
      const details = this.readDetails && { details: this.readDetails(stat, value) };
      return {
        state: { path, instance: { ...decodeInstance(id, value), ...details } },
        childPaths,
      };
    } catch (error) {
      if (hasCode(error, ErrorCode.noNode)) return { state: { path, gone: true }, childPaths: [] };
      if (!hasCode(error, ErrorCode.noAuth)) throw error;
      if (id === null) return { state: { path, hidden: true }, childPaths: [] };
      return { state: { path, instance: { id, endpoint: null, hidden: true } }, childPaths: [] };
    }
  }

  private reserveBytes(bytes: number): void {
    if (this.bytes + bytes > REGISTRY_LIMITS.responseBytesMax) {
      throw new HttpError(413, 'The response is too large; request one system, or add ?depth=1.');
    }
    if (!this.exchange.reserve(bytes))
      throw new HttpError(503, 'This server is busy; try another server.');
    this.bytes += bytes;
  }
}

export function notFoundError(path: string): HttpError {
  return new HttpError(404, `${path} does not exist; GET ${ROOT} lists all entries.`);
}

function unusableReason({ hidden, endpoint }: Instance): string {
  if (hidden) return 'is protected by an ACL; log in as a user with read access';
  return endpoint === null ? 'has no URL; register it with one' : 'is out of service';
}

function toElement({ state, childPaths }: Entry, areChildrenRead: boolean): RegistryElement {
  if (state.hidden) return state;
  const level = levelOf(state.path);
  const isIncomplete = childPaths.length === 0 && (level === Level.system || level === Level.ces);
  return {
    ...state,
    children: areChildrenRead ? [] : childPaths.map((path) => ({ path })),
    instances: [],
    ...(isIncomplete ? { incomplete: true } : {}),
  };
}
