/**
 * Expensive workloads: large responses, mass session expiry, 100,000 watches. Each has a
 * preparation step that is not measured.
 */
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type CreateRequest, type Request } from '../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import { fourLetter } from '../helpers/admin/four-letter.ts';
import { LightClient } from './light-client.ts';
import { prepareTlsReconnects } from './tls-reconnects.ts';

/** Runs a prepared workload; resolves when the server has finished it. */
export type HeavyWorkload = () => Promise<void>;

const CLIENTS = 20;
const CHILDREN = 100_000;
const EPHEMERALS = 50_000;
const SESSIONS = 20_000;
const WATCHERS = 5000;
const NEW_CLIENTS = 5000;
/** The default minimum session timeout. */
const SESSION_MS = 4000;
const OPS_PER_REQUEST = 1000;
const CONCURRENCY = 100;
const WORD_TIMEOUT_MS = 60_000;

/** The server does not report when it has cleaned up after a client, so measure for this long. */
const CLEANUP_MS = 1000;

export const HEAVY_WORKLOADS = {
  tls: {
    title: '500 TLS clients reconnect at once to the leader of three servers',
    prepare: prepareTlsReconnects,
  },
  lists: {
    title: '20 clients list 100,000 children',
    prepare: async (port) => {
      await createChildren(port, '/lists', CHILDREN);
      const clients = await openClients(port, CLIENTS);
      return async () => {
        const request = { type: OpCode.getChildren2, path: '/lists', watch: false } as const;
        await Promise.all(clients.map((client) => client.call(request)));
      };
    },
  },
  pipeline: {
    title: 'one client pipelines 200 such listings',
    prepare: async (port) => {
      await createChildren(port, '/pipeline', CHILDREN);
      const client = await LightClient.open(port);
      return async () => {
        const request = { type: OpCode.getChildren, path: '/pipeline', watch: false } as const;
        await Promise.all(Array.from({ length: 200 }, () => client.call(request)));
      };
    },
  },
  ephemerals: {
    title: 'a session with 50,000 ephemerals expires',
    prepare: async (port) => {
      await createChildren(port, '/ephemerals', 0);
      const owner = await LightClient.open(port, SESSION_MS);
      await create(owner, '/ephemerals', EPHEMERALS, CreateMode.ephemeral);
      return async () => {
        owner.drop();
        await untilEmpty(port, '/ephemerals');
      };
    },
  },
  'own-ephemerals': {
    title: 'a client lists its 50,000 ephemerals 20 times',
    prepare: async (port) => {
      await createChildren(port, '/own', 0);
      const owner = await LightClient.open(port);
      await create(owner, '/own', EPHEMERALS, CreateMode.ephemeral);
      return async () => {
        const request = { type: OpCode.getEphemerals, prefix: '/' } as const;
        await Promise.all(Array.from({ length: CLIENTS }, () => owner.call(request)));
      };
    },
  },
  sessions: {
    title: '20,000 sessions expire together',
    prepare: async (port) => {
      const endMs = performance.now() + 30_000;
      await runInBatches(SESSIONS, CONCURRENCY, async () => {
        (await LightClient.open(port, Math.max(SESSION_MS, endMs - performance.now()))).drop();
      });
      return () => untilSessions(port, CONCURRENCY);
    },
  },
  multireads: {
    title: '20 clients read 10,000 znodes with one multiRead each',
    prepare: async (port) => {
      await createChildren(port, '/multi', OPS_PER_REQUEST);
      const clients = await openClients(port, CLIENTS);
      const ops = Array.from({ length: 10_000 }, (_, i) => ({
        type: OpCode.getData,
        path: pathOf('/multi', i % OPS_PER_REQUEST),
        watch: false,
      }));
      return async () => {
        const request = { type: OpCode.multiRead, ops } as const;
        await Promise.all(clients.map((client) => client.call(request)));
      };
    },
  },
  'set-watches': {
    title: 'a client restores 100,000 watches',
    prepare: async (port) => {
      const client = await LightClient.open(port);
      return () => setWatches(client, '/unmade', CHILDREN);
    },
  },
  'watcher-leaves': {
    title: 'a client with 100,000 watches disconnects',
    prepare: async (port) => {
      const client = await LightClient.open(port);
      await setWatches(client, '/unmade', CHILDREN);
      return async () => {
        client.drop();
        await new Promise((resolve) => setTimeout(resolve, CLEANUP_MS));
      };
    },
  },
  wchp: {
    title: '`wchp` lists 100,000 watches',
    prepare: async (port) => {
      await setWatches(await LightClient.open(port), '/unmade', CHILDREN);
      return async () => {
        await fourLetter(port, 'wchp', WORD_TIMEOUT_MS);
      };
    },
  },
  dump: {
    title: '`dump` lists 50,000 ephemerals',
    prepare: async (port) => {
      await createChildren(port, '/dump', 0);
      await create(await LightClient.open(port), '/dump', EPHEMERALS, CreateMode.ephemeral);
      return async () => {
        await fourLetter(port, 'dump', WORD_TIMEOUT_MS);
      };
    },
  },
  watchers: {
    title: '5,000 clients watch a znode that changes',
    prepare: async (port) => {
      await createChildren(port, '/watched', 0);
      const clients = await openClients(port, WATCHERS);
      const request = { type: OpCode.getData, path: '/watched', watch: true } as const;
      await Promise.all(clients.map((client) => client.call(request)));
      return async () => {
        const change = { type: OpCode.setData, path: '/watched', data: null, version: -1 } as const;
        await clients[0]?.call(change);
        while (clients.some(({ events }) => events === 0)) {
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      };
    },
  },
  reconnect: {
    title: '5,000 clients connect simultaneously',
    prepare: (port) =>
      Promise.resolve(async () => {
        await Promise.all(Array.from({ length: NEW_CLIENTS }, () => LightClient.open(port)));
      }),
  },
} as const satisfies Record<
  string,
  { readonly title: string; readonly prepare: (port: number) => Promise<HeavyWorkload> }
>;
export type HeavyWorkloadName = keyof typeof HEAVY_WORKLOADS;

function pathOf(parent: string, index: number): string {
  return `${parent}/n-${String(index).padStart(8, '0')}`;
}

async function createChildren(port: number, parent: string, count: number): Promise<void> {
  const client = await LightClient.open(port);
  await client.call(buildCreate(parent, CreateMode.persistent));
  await create(client, parent, count, CreateMode.persistent);
  client.drop();
}

async function create(
  client: LightClient,
  parent: string,
  count: number,
  flags: number,
): Promise<void> {
  for (let offset = 0; offset < count; offset += OPS_PER_REQUEST) {
    const length = Math.min(OPS_PER_REQUEST, count - offset);
    const ops = Array.from({ length }, (_, i) => buildCreate(pathOf(parent, offset + i), flags));
    await client.call({ type: OpCode.multi, ops });
  }
}

function buildCreate(path: string, flags: number): CreateRequest {
  return { type: OpCode.create, path, data: null, acl: OPEN_ACL_UNSAFE, flags, ttlMs: 0 };
}

async function openClients(port: number, count: number): Promise<LightClient[]> {
  const clients: LightClient[] = [];
  await runInBatches(count, CONCURRENCY, async () => {
    clients.push(await LightClient.open(port));
  });
  return clients;
}

async function runInBatches(
  count: number,
  size: number,
  action: () => Promise<void>,
): Promise<void> {
  for (let offset = 0; offset < count; offset += size)
    await Promise.all(Array.from({ length: size }, action));
}

/** Uses several requests, as a client library does after a reconnect. */
async function setWatches(client: LightClient, parent: string, count: number): Promise<void> {
  const size = 20_000;
  const requests = Array.from({ length: count / size }, (_, part): Request => {
    const paths = Array.from({ length: size }, (_, i) => pathOf(parent, part * size + i));
    const none: string[] = [];
    return {
      type: OpCode.setWatches,
      relativeZxid: 0,
      dataWatches: none,
      existWatches: paths,
      childWatches: none,
      persistentWatches: none,
      recursiveWatches: none,
    };
  });
  await Promise.all(requests.map((request) => client.call(request)));
}

async function untilEmpty(port: number, path: string): Promise<void> {
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${port}` });
  await client.connect();
  while (((await client.exists(path))?.numChildren ?? 0) > 0) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await client.close();
}

async function untilSessions(port: number, limit: number): Promise<void> {
  for (;;) {
    const [, count] = /^zk_global_sessions\t(\d+)/m.exec(await fourLetter(port, 'mntr')) ?? [];
    if (Number(count) <= limit) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
