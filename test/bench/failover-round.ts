/**
 * One leader failure under load, with writers on the other servers. The result is the longest
 * interval without any acknowledged write, and the longest wait of a single writer.
 */
import type { HostPort } from '../../node/client/session/connect-string.ts';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { connectStringOf, type Ensemble } from '../helpers/servers/ensemble.ts';
import { until } from '../helpers/system/processes.ts';
import { computeGap, type Gap } from './failover-gap.ts';
import { FailoverWriter } from './failover-writer.ts';

/** The ways to make a leader fail. */
export const FAILURE_SIGNALS = {
  kill: 'SIGKILL',
  stop: 'SIGTERM',
  hang: 'SIGSTOP',
  gasp: 'SIGPWR',
} as const satisfies Record<string, NodeJS.Signals>;
export type LeaderFailure = keyof typeof FAILURE_SIGNALS;

export interface RoundOptions {
  readonly end: LeaderFailure;
  readonly writersPerServer: number;
  readonly dataBytes: number;
  /** Does not bring the leader back, because the ensemble is not used again. */
  readonly isLast?: boolean;
  /** Adds a writer on the leader, with this session timeout. */
  readonly leaderSessionMs?: number;
}

export interface RoundResult extends Gap {
  /** The longest wait of the writer on the leader, which the other fields leave out. */
  readonly leaderClientMs?: number;
}

const WAIT_MS = 60_000;
/** Warm-up writes per writer before the leader fails. */
const WRITES_BEFORE = 200;
/** Writes afterwards. Few, so that unrelated pauses are not attributed to the failover. */
export const WRITES_AFTER = 20;
const ROOT = '/failover';

/** All servers are serving before the round and, unless it is the last, after it. */
export async function runRound(ensemble: Ensemble, options: RoundOptions): Promise<RoundResult> {
  const { end, dataBytes, leaderSessionMs } = options;
  const leader = await awaitSingleLeader(ensemble);
  const survivors = ensemble.servers.filter(({ sid }) => sid !== leader);
  const servers = survivors.map(({ clientPort: port }) => ({ host: '127.0.0.1', port }));
  const writers = await startWriters(connectStringOf(ensemble, [leader]), servers, options);
  let leaderClient: FailoverWriter | undefined;
  try {
    if (leaderSessionMs !== undefined) {
      const all = [{ host: '127.0.0.1', port: ensemble.server(leader).clientPort }, ...servers];
      leaderClient = new FailoverWriter(all, ROOT, new Uint8Array(dataBytes), leaderSessionMs);
      leaderClient.start();
      await awaitWrites([leaderClient], WRITES_AFTER);
      if (leaderClient.errors > 0) throw new Error('the leader lost its client before it failed');
    }
    const fromMs = performance.now();
    const leaderExit = ensemble.kill(leader, FAILURE_SIGNALS[end]);
    await until('another leader', WAIT_MS, async () => {
      const modes = await Promise.all(survivors.map(({ sid }) => ensemble.mode(sid)));
      return modes.includes('leader');
    });
    await leaderExit;
    await awaitWrites(writers, WRITES_AFTER);
    const gap = computeGap(writers, fromMs);
    if (leaderClient === undefined) return gap;
    // The fewer writes the old leader misses, the sooner it is back.
    for (const writer of writers) writer.stop();
    await awaitWrites([leaderClient], WRITES_AFTER);
    return { ...gap, leaderClientMs: computeGap([leaderClient], fromMs).anyMs };
  } finally {
    leaderClient?.stop();
    for (const writer of writers) writer.stop();
    if (options.isLast !== true) await bringBack(ensemble, leader);
  }
}

async function bringBack(ensemble: Ensemble, sid: number): Promise<void> {
  // If the process is gone, a host agent killed it while it was stopped.
  if (ensemble.pid(sid) !== undefined) await ensemble.kill(sid, 'SIGCONT');
  else await ensemble.restart(sid);
  await ensemble.awaitServing();
}

/** Waits for a single leader: a resumed one may still report itself as leader. */
async function awaitSingleLeader(ensemble: Ensemble): Promise<number> {
  return await until('one leader and its followers', WAIT_MS, async () => {
    const { servers } = ensemble;
    const modes = await Promise.all(servers.map(({ sid }) => ensemble.mode(sid)));
    const followers = modes.filter((mode) => mode === 'follower').length;
    return followers === servers.length - 1 && servers[modes.indexOf('leader')]?.sid;
  });
}

/** Starts writers on each server; resolves when all have warmed up. */
export async function startWriters(
  connectString: string,
  servers: readonly HostPort[],
  { writersPerServer, dataBytes }: Omit<RoundOptions, 'end'>,
): Promise<readonly FailoverWriter[]> {
  const paths = servers.flatMap(({ host, port }) =>
    Array.from({ length: writersPerServer }, (_, i) => `${ROOT}/${host}-${port}-${i}`),
  );
  await createZnodes(connectString, paths);
  const data = new Uint8Array(dataBytes);
  const writers = paths.map((path, i) => {
    const first = Math.floor(i / writersPerServer);
    return new FailoverWriter([...servers.slice(first), ...servers.slice(0, first)], path, data);
  });
  for (const writer of writers) writer.start();
  await awaitWrites(writers, WRITES_BEFORE);
  return writers;
}

async function createZnodes(connectString: string, paths: readonly string[]): Promise<void> {
  const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: 30_000 });
  await client.connect();
  for (const path of [ROOT, ...paths]) {
    if ((await client.exists(path)) === null) await client.create(path, '');
  }
  await client.close();
}

/** Resolves when each writer has completed `count` more writes. */
export async function awaitWrites(
  writers: readonly FailoverWriter[],
  count: number,
): Promise<void> {
  const targets = writers.map(({ ackedAtMs }) => ackedAtMs.length + count);
  await until('writes', WAIT_MS, () =>
    writers.every(({ ackedAtMs }, i) => ackedAtMs.length >= (targets[i] ?? 0)),
  );
}
