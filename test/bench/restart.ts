/** The restart of a killed follower that holds a million znodes. */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { roundRobin } from '../../node/tools/cli/bench/load-client.ts';
import { serverReport } from '../helpers/admin/four-letter.ts';
import { awaitLeader, type Ensemble } from '../helpers/servers/ensemble.ts';
import { until } from '../helpers/system/processes.ts';
import { create } from '../helpers/tree/tree-driver.ts';
import { cpuSeconds } from './process-usage.ts';
import { awaitServing, type RunningServers } from './server-kind.ts';
import { DATA_BYTES, runOperations, withDriver } from './tests.ts';

const PARENTS = 1000;
const CHILDREN = 1000;
const PARENTS_IN_FLIGHT = 2;
/**
 * ZooKeeper's `snapCount`. A multi counts as one transaction, so without these writes ZooKeeper
 * would have no snapshot, and would restart from its log alone.
 */
const WRITES_AFTER = 100_000;
const TIMEOUT_MS = 300_000;
const QUIET_MS = 500;
const QUIET_CPU_SECONDS = 0.1;

/** `restart` creates the znodes in multis, and `restart-creates` one by one. */
export const RESTART_TESTS = ['restart', 'restart-creates'] as const;
export type RestartTest = (typeof RESTART_TESTS)[number];

export async function fillTree(servers: RunningServers, test: RestartTest): Promise<void> {
  const ensemble = ensembleOf(servers);
  const client = new ZooKeeperClient({
    connectString: ensemble.connectString,
    sessionTimeoutMs: 30_000,
  });
  let parents = 0;
  const fill = async (): Promise<void> => {
    while (parents < PARENTS) {
      const parent = `/group-${parents++}`;
      const values = randomBytes(CHILDREN * DATA_BYTES);
      const children = Array.from({ length: CHILDREN }, (_, i) => ({
        ...create(`${parent}/sensor-${i}`),
        data: values.subarray(i * DATA_BYTES, (i + 1) * DATA_BYTES),
      }));
      if (test === 'restart') await client.multi([create(parent), ...children]);
      else {
        await client.create(parent, '');
        await Promise.all(children.map(({ path, data }) => client.create(path, data)));
      }
    }
  };
  try {
    await client.connect();
    await Promise.all(Array.from({ length: PARENTS_IN_FLIGHT }, fill));
  } finally {
    await client.close();
  }
  if (test === 'restart')
    await withDriver(
      { servers, durationMs: TIMEOUT_MS, warmupMs: 0 },
      { workload: 'write', connections: 64, outstanding: 16, rate: null },
      (driver) => runOperations(driver, WRITES_AFTER),
    );
  await awaitQuiet(ensemble);
}

/** Milliseconds from the start of the process until it has answered a new session's `sync`. */
export async function measureRestart(servers: RunningServers, round: number): Promise<number> {
  const ensemble = ensembleOf(servers);
  const leader = await awaitLeader(ensemble);
  // The followers take turns, because their last snapshots differ in age.
  const follower = roundRobin(
    ensemble.servers.filter(({ sid }) => sid !== leader),
    round,
  );
  await ensemble.kill(follower.sid, 'SIGKILL');
  const startMs = performance.now();
  await ensemble.restart(follower.sid, false);
  await awaitServing(servers, [ensemble.servers.indexOf(follower)]);
  const elapsedMs = performance.now() - startMs;
  const znodes = (await serverReport(follower.clientPort))?.nodeCount ?? 0;
  if (znodes < PARENTS * CHILDREN) throw new Error(`only ${znodes} znodes after the restart`);
  await awaitQuiet(ensemble);
  return elapsedMs;
}

/** Waits for snapshots and other background work, which would slow down the next restart. */
async function awaitQuiet(ensemble: Ensemble): Promise<void> {
  const pids = ensemble.servers.flatMap(({ sid }) => ensemble.pid(sid) ?? []);
  await until('idle servers', TIMEOUT_MS, async () => {
    const before = cpuSeconds(pids);
    await delay(QUIET_MS);
    return cpuSeconds(pids) - before < QUIET_CPU_SECONDS;
  });
}

function ensembleOf({ ensemble }: RunningServers): Ensemble {
  if (ensemble === undefined) throw new Error('this kind of server cannot be restarted');
  return ensemble;
}
