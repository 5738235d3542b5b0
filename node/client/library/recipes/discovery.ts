/** Service discovery in the layout of Curator and Spring Cloud ZooKeeper. */

import {
  instanceUrl,
  isInstanceUp,
  SPRING_PAYLOAD,
} from '../../../common/formats/curator-instance.ts';
import { fieldsOf } from '../../../common/formats/json.ts';
import { childPath, nameOf } from '../../../core/tree/path.ts';
import type {
  Instance,
  InstanceDetails,
  RegisterOptions,
  Registration,
  Service,
  ServiceOptions,
  Stream,
  StreamOptions,
  Znode,
} from '../api.ts';
import {
  ARRAY,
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
  RECIPE_RULES,
  type Rule,
  type Rules,
  STRING,
} from '../arguments.ts';
import { PicketError } from '../errors.ts';
import { SERVICES_PATH, serviceParents } from '../parents.ts';
import { toBytes } from '../records.ts';
import type { Watches } from '../watches.ts';
import { SubtreeCache, watchChildZnodes } from './cache.ts';
import { EphemeralRegistration } from './registration.ts';

/** Curator's defaults: after this many failures, `pick` avoids an instance for `AVOID_MS`. */
const FAILURES_MAX = 2;
const AVOID_MS = 30_000;
const URL_LENGTH_MAX = 8_192;
const PORT = integer(1, 65_535);
// Strict, because one unparsable instance makes every lookup of the service fail in Java clients.
const ADDRESS: Rule = [
  'a host name or IP address, without a port',
  (value) =>
    typeof value === 'string' && /^(?:[\w.-]+|[\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i.test(value),
];
const DETAIL_RULES: Rules = {
  address: ADDRESS,
  port: PORT,
  sslPort: PORT,
  metadata: [
    'an object of strings',
    (value) => fieldsOf(value) === value && Object.values(fieldsOf(value)).every(STRING[1]),
  ],
  payload: ['an object with "@class"', (value) => typeof fieldsOf(value)['@class'] === 'string'],
};

export async function register(
  watches: Watches,
  name: string,
  details: InstanceDetails,
  options: RegisterOptions,
): Promise<Registration<InstanceDetails>> {
  checkOptions(options, { ...RECIPE_RULES, id: NAME, basePath: STRING, basePathAcl: ARRAY });
  const { env } = watches.connection;
  const { id = env.uuid() } = options;
  const path = childPath(servicePath(name, options), id);
  const registrationTimeUTC = env.wallMs();
  const encode = (value: InstanceDetails): Uint8Array =>
    toBytes(JSON.stringify({ name, id, ...encodeDetails(name, id, value), registrationTimeUTC }));
  const parents = serviceParents(watches.connection, servicePath(name, options), options);
  return await EphemeralRegistration.open(watches, path, details, encode, { ...options, parents });
}

export class ServiceProvider implements Service {
  private readonly cache: SubtreeCache;
  private readonly path: string;
  private readonly choose: ServiceOptions['choose'];
  private readonly decoded = new WeakMap<Znode, Instance | null>();
  private readonly failures = new Map<string, { count: number; untilMs: number }>();
  private lastId: string | undefined;

  static async open(watches: Watches, name: string, options: ServiceOptions): Promise<Service> {
    const choose = oneOf('round-robin', 'random', 'sticky');
    checkOptions(options, { ...CALL_RULES, choose, basePath: STRING });
    const path = servicePath(name, options);
    const cache = await SubtreeCache.open(watches, path, watches.connection.deadline(options));
    return new ServiceProvider(cache, path, options.choose);
  }

  private constructor(cache: SubtreeCache, path: string, choose: ServiceOptions['choose']) {
    this.cache = cache;
    this.path = path;
    this.choose = choose ?? 'round-robin';
  }

  get isStale(): boolean {
    return this.cache.isStale;
  }

  instances(): Instance[] {
    return this.decodeAll(this.cache.children(this.path));
  }

  pick(): Instance {
    const all = this.instances();
    const nowMs = this.cache.env.nowMs();
    for (const [id, { untilMs }] of this.failures) if (nowMs >= untilMs) this.failures.delete(id);
    const healthy = all.filter(({ id }) => (this.failures.get(id)?.count ?? 0) < FAILURES_MAX);
    const instance = this.select(healthy.length > 0 ? healthy : all);
    if (instance === undefined) throw new PicketError('NoInstance', { path: this.path });
    this.lastId = instance.id;
    return instance;
  }

  async use<T>(work: (instance: Instance) => T | Promise<T>): Promise<T> {
    check('the callback', work, FUNCTION);
    const instance = this.pick();
    try {
      return await work(instance);
    } catch (error) {
      this.reportFailure(instance);
      throw error;
    }
  }

  reportFailure(instance: Instance): void {
    check('instance', instance?.id, ['an instance of the service, as from pick()', STRING[1]]);
    const { id } = instance;
    const count = (this.failures.get(id)?.count ?? 0) + 1;
    this.failures.set(id, { count, untilMs: this.cache.env.nowMs() + AVOID_MS });
  }

  watch(options?: StreamOptions): Stream<Instance[]> {
    return watchChildZnodes(this.cache, this.path, options, (znodes) => this.decodeAll(znodes));
  }

  close(): Promise<void> {
    return this.cache.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** `instances` is sorted by id. A random first pick spreads the load of short-lived clients. */
  private select(instances: readonly Instance[]): Instance | undefined {
    const { choose, lastId } = this;
    const random = instances[Math.floor(this.cache.env.random() * instances.length)];
    if (choose === 'random' || lastId === undefined) return random;
    if (choose === 'sticky') return instances.find(({ id }) => id === lastId) ?? random;
    return instances.find(({ id }) => id > lastId) ?? instances[0];
  }

  private decodeAll(znodes: readonly Znode[]): Instance[] {
    return znodes.flatMap((znode) => {
      if (!this.decoded.has(znode)) this.decoded.set(znode, decodeInstance(znode));
      return this.decoded.get(znode) ?? [];
    });
  }
}

function servicePath(name: string, { basePath = SERVICES_PATH }: ServiceOptions): string {
  check('the service name', name, NAME);
  checkPath(basePath);
  return childPath(basePath, name);
}

function encodeDetails(name: string, id: string, details: InstanceDetails): object {
  check('details', details, OBJECT);
  checkOptions(details, DETAIL_RULES);
  const { address, port, sslPort = null, metadata, payload = null } = details;
  check('address', address, ADDRESS);
  check('port', port, PORT);
  if (metadata !== undefined && payload !== null)
    throw badArguments('give metadata or payload, not both');
  const url = instanceUrl({ address, port, sslPort }, URL_LENGTH_MAX);
  return {
    address,
    port,
    sslPort,
    payload: metadata === undefined ? payload : { '@class': SPRING_PAYLOAD, id, name, metadata },
    serviceType: 'DYNAMIC',
    uriSpec: { parts: [{ value: url, variable: false }] },
  };
}

/** Null for a disabled instance, and for a znode that is not an instance. */
function decodeInstance(znode: Znode): Instance | null {
  let fields: Readonly<Record<string, unknown>>;
  try {
    fields = fieldsOf(znode.json());
  } catch {
    return null;
  }
  const { address, port, payload = null } = fields;
  if (typeof address !== 'string' || !isInstanceUp(fields)) return null;
  const { metadata } = fieldsOf(payload);
  const pairs = Object.entries(fieldsOf(metadata)).flatMap(([key, value]) =>
    typeof value === 'object' ? [] : [[key, String(value)]],
  );
  return {
    id: nameOf(znode.path),
    url: instanceUrl(fields, URL_LENGTH_MAX),
    address,
    port: typeof port === 'number' ? port : null,
    metadata: Object.fromEntries(pairs),
    payload,
  };
}
