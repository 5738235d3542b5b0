/** Picket and Apache ZooKeeper, with the same load generator and ZooKeeper's default settings. */

import { BenchTree } from '../../node/cli/bench/bench-tree.ts';
import { roundRobin } from '../../node/cli/bench/load-client.ts';
import { RequestLoad } from '../../node/cli/bench/request-load.ts';
import type { Requests } from '../../node/cli/bench/requests.ts';
import { prepare } from '../../node/cli/bench/workloads.ts';
import { packageVersion } from '../../node/cli/package-files.ts';
import { parseConnectString } from '../../node/client/connect-string.ts';
import { systemTimers } from '../../node/net/system-clock.ts';
import { serverReport } from '../helpers/admin/four-letter.ts';
import { ApacheEnsemble, apacheMissing } from '../helpers/apache/apache.ts';
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble, picketMissing } from '../helpers/servers/picket.ts';
import { type RunningServers, SERVERS, type ServerKind } from './server-kind.ts';

/** The test helpers use shorter timeouts. */
export const DEFAULTS = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5, wait: false };
/** A realistic heap for a board with 1 GB. */
const HEAP = '-Xmx256m';
const NO_REQUESTS: Requests = { send: () => undefined };

export const picket: ServerKind = {
  name: 'Picket',
  missing: picketMissing,
  launch: async (options) => {
    // The web UI is enabled by default, and records every change.
    const configOf = () => ['admin.enableServer=true', 'admin.serverPort=0'];
    const more = { ...DEFAULTS, ...options, nodeFlags: [], configOf };
    return running(await PicketEnsemble.start(SERVERS, more), () => packageVersion());
  },
};

export const zookeeper: ServerKind = {
  name: 'ZooKeeper',
  missing: apacheMissing,
  launch: async (options) => {
    const more = { ...DEFAULTS, ...options, jvmSize: [HEAP] };
    // `3.8.0-<commit>, built on ...`
    return running(await ApacheEnsemble.start(SERVERS, more), (reported) =>
      reported.replace(/-.*/, ''),
    );
  },
};

/** `versionOf` extracts the version from the string that `srvr` reports. */
function running(ensemble: Ensemble, versionOf: (reported: string) => string): RunningServers {
  const { connectString } = ensemble;
  const { hosts } = parseConnectString(connectString);
  return {
    pids: ensemble.servers.flatMap(({ sid }) => ensemble.pid(sid) ?? []),
    ensemble,
    version: async () => {
      const report = await serverReport(ensemble.server(1).clientPort);
      return versionOf(report?.version ?? 'unknown');
    },
    probe: (index, _attempt, events) =>
      new RequestLoad(roundRobin(hosts, index), NO_REQUESTS, events),
    prepare: async (work) => {
      const tree = await BenchTree.make(connectString);
      const driver = await prepare({ ...work, servers: hosts }, tree, systemTimers);
      return { driver, remove: () => tree.remove() };
    },
    stop: () => ensemble.stop(),
  };
}
