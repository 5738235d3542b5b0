/** Wraps node-zookeeper-client in promises and records its state changes. */
import {
  type ACL,
  type Client,
  type CreateArgument,
  createClient,
  type Done,
  type Event,
  type Options,
  type Stat,
  type State,
  type Transaction,
} from 'node-zookeeper-client';
import { until } from '../../helpers/system/processes.ts';

const TIMEOUT_MS = 60_000;
const DEFAULTS: Options = { sessionTimeout: 8_000, spinDelay: 100 };

type Watcher = (event: Event) => void;

const openClients = new Set<Client>();

/** Closes every client; a leftover one would reconnect forever and keep the process alive. */
export function closeAllNodeClients(): void {
  for (const client of openClients) client.close();
  openClients.clear();
}

export class NodeClient {
  readonly client: Client;
  /** States that `awaitState` has not consumed yet. */
  private readonly states: string[] = [];

  /** Starts connecting without waiting. */
  static start(hosts: string, options: Options = {}): NodeClient {
    const client = new NodeClient(createClient(hosts, { ...DEFAULTS, ...options }));
    client.client.connect();
    return client;
  }

  static async connect(hosts: string, options: Options = {}): Promise<NodeClient> {
    const client = NodeClient.start(hosts, options);
    await client.awaitState('SYNC_CONNECTED');
    return client;
  }

  private constructor(client: Client) {
    this.client = client;
    openClients.add(client);
    client.on('state', (state: State) => this.states.push(state.getName()));
  }

  /** Consumes states until `name` occurs. */
  async awaitState(name: string): Promise<void> {
    await until(`state ${name} of node-zookeeper-client`, TIMEOUT_MS, () => {
      const at = this.states.indexOf(name);
      if (at >= 0) this.states.splice(0, at + 1);
      return at >= 0;
    });
  }

  /** Closes the session and waits for the disconnect. */
  async close(): Promise<void> {
    openClients.delete(this.client);
    this.client.close();
    await this.awaitState('DISCONNECTED');
  }

  /** Waits until this client's server has the znode. */
  async awaitZnode(path: string): Promise<void> {
    await until(
      `${path} to be replicated`,
      TIMEOUT_MS,
      async () => (await this.exists(path)) !== null,
    );
  }

  create(path: string, ...args: CreateArgument[]): Promise<string> {
    return promisifyFirst((done) => this.client.create(path, ...args, done));
  }

  mkdirp(path: string): Promise<string> {
    return promisifyFirst((done) => this.client.mkdirp(path, done));
  }

  async remove(path: string, version = -1): Promise<void> {
    await promisifyAll((done) => this.client.remove(path, version, done));
  }

  async removeRecursive(path: string): Promise<void> {
    await promisifyAll((done) => this.client.removeRecursive(path, -1, done));
  }

  exists(path: string, watcher?: Watcher): Promise<Stat | null> {
    return promisifyFirst((done) => this.client.exists(path, watcher, done));
  }

  getData(path: string, watcher?: Watcher): Promise<[Buffer | undefined, Stat]> {
    return promisifyAll((done) => this.client.getData(path, watcher, done));
  }

  setData(path: string, data: Buffer, version = -1): Promise<Stat> {
    return promisifyFirst((done) => this.client.setData(path, data, version, done));
  }

  getChildren(path: string, watcher?: Watcher): Promise<[string[], Stat]> {
    return promisifyAll((done) => this.client.getChildren(path, watcher, done));
  }

  listSubTreeBFS(path: string): Promise<string[]> {
    return promisifyFirst((done) => this.client.listSubTreeBFS(path, done));
  }

  getACL(path: string): Promise<[ACL[], Stat]> {
    return promisifyAll((done) => this.client.getACL(path, done));
  }

  setACL(path: string, acls: ACL[], version = -1): Promise<Stat> {
    return promisifyFirst((done) => this.client.setACL(path, acls, version, done));
  }

  commit(build: (transaction: Transaction) => Transaction): Promise<unknown[]> {
    return promisifyFirst((done) => build(this.client.transaction()).commit(done));
  }
}

/** Decodes a 64-bit Stat field. */
export function decodeZxid(field: Buffer): bigint {
  return field.readBigInt64BE();
}

function promisifyAll<T extends unknown[]>(call: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, ...values) => {
      if (error === null || error === undefined) resolve(values);
      else reject(error);
    });
  });
}

async function promisifyFirst<T>(call: (done: Done<[T]>) => void): Promise<T> {
  const [value] = await promisifyAll(call);
  return value;
}
