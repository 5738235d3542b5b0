/**
 * The load generator of `picket bench`: lists the workloads and prepares a driver for one run. It
 * never touches a znode outside the benchmark's subtree. It never allocates per request, because
 * that overhead would distort the results.
 */

import type { Endpoint } from '../../../client/session/transport.ts';
import type { Timers } from '../../../core/clock.ts';
import type { BenchTree } from './bench-tree.ts';
import { type OpenLoadClient, roundRobin } from './load-client.ts';
import { LoadDriver, type LoadSettings } from './load-driver.ts';
import { RequestLoad } from './request-load.ts';
import {
  CreateRequests,
  createMixedFactory,
  createReadFactory,
  createWriteFactory,
  EncodedRequests,
  type Requests,
} from './requests.ts';
import { WatchLoad } from './watch-load.ts';

export const WORKLOADS = {
  write: 'setData of existing znodes',
  create: 'create of new znodes',
  read: 'getData',
  mixed: '90 % getData, 10 % setData',
  watch: 'notifications: one client writes, every connection watches',
} as const satisfies Record<string, string>;
export type Workload = keyof typeof WORKLOADS;

const ZNODES = 1000;
const READ_SHARE = 0.9;

export interface WorkloadSettings extends LoadSettings {
  readonly workload: Workload;
  /** The connections are spread over these servers. */
  readonly servers: readonly Endpoint[];
  readonly dataBytes: number;
  /** Number of znodes to read and write. */
  readonly znodes?: number;
}

/** Creates the workload's znodes in `tree` and returns its driver. */
export async function prepareWorkload(
  settings: WorkloadSettings,
  tree: BenchTree,
  timers: Timers,
): Promise<LoadDriver> {
  const load = settings.workload === 'watch' ? { ...settings, connections: 1 } : settings;
  return new LoadDriver(load, await clientFactory(settings, tree), timers);
}

async function clientFactory(settings: WorkloadSettings, tree: BenchTree): Promise<OpenLoadClient> {
  const { workload, servers, connections, outstanding, dataBytes, znodes = ZNODES } = settings;
  const distribute = (...requests: readonly Requests[]): OpenLoadClient => {
    return (index, attempt, events) =>
      new RequestLoad(roundRobin(servers, index + attempt), roundRobin(requests, index), events);
  };
  const populate = (count: number): Promise<readonly string[]> =>
    tree.populate(workload, count, dataBytes);
  switch (workload) {
    case 'write':
      return distribute(new EncodedRequests(createWriteFactory(await populate(znodes), dataBytes)));
    case 'read':
      return distribute(new EncodedRequests(createReadFactory(await populate(znodes))));
    case 'mixed': {
      const paths = await populate(znodes);
      const createFrame = createMixedFactory(
        READ_SHARE,
        createReadFactory(paths),
        createWriteFactory(paths, dataBytes),
      );
      return distribute(new EncodedRequests(createFrame));
    }
    case 'create': {
      const names = Array.from({ length: connections }, (_, index) => `create-${index}`);
      for (const name of names) await tree.populate(name, 0, 0);
      return distribute(...names.map((name) => new CreateRequests(tree.fullPath(name), dataBytes)));
    }
    case 'watch': {
      const options = { watchers: connections, paths: await populate(outstanding), dataBytes };
      return (_index, attempt, events) => new WatchLoad({ servers, ...options }, attempt, events);
    }
  }
}
