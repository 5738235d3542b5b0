/**
 * One end of one leader under load. Writers on the other servers work through it; the result is the
 * longest time in which no write of any of them was acknowledged, and the longest that one of them
 * had to wait.
 */
import type { HostPort } from '../../node/client/connect-string.ts';
import { ZooKeeperClient } from '../../node/client/zookeeper-client.ts';
import { connectStringOf, type Ensemble } from '../helpers/servers/ensemble.ts';
import { until } from '../helpers/system/processes.ts';
import { type Gap, gapOf } from './failover-gap.ts';
import { FailoverWriter } from './failover-writer.ts';

/** How a leader ends. */
export const ENDS = {
  kill: 'SIGKILL',
  stop: 'SIGTERM',
  hang: 'SIGSTOP',
  gasp: 'SIGPWR',
} as const satisfies Record<string, NodeJS.Signals>;
export type End = keyof typeof ENDS;

export interface RoundOptions {
  readonly end: End;
  readonly writersPerServer: number;
  readonly dataBytes: number;
}

const WAIT_MS = 60_000;
/** Writes of each writer before the leader ends: enough to warm everybody up. */
const WRITES_BEFORE = 200;
/**
 * And after: what a machine does by itself in a longer time would be taken for the leader's end.
 */
export const WRITES_AFTER = 20;
const ROOT = '/failover';

/** All servers serve before the round and after it. */
export async function runRound(ensemble: Ensemble, options: RoundOptions): Promise<Gap> {
  const { end } = options;
  const leader = await theLeader(ensemble);
  const survivors = ensemble.servers.filter(({ sid }) => sid !== leader);
  const servers = survivors.map(({ clientPort: port }) => ({ host: '127.0.0.1', port }));
  const writers = await startWriters(connectStringOf(ensemble, [leader]), servers, options);
  try {
    const fromMs = performance.now();
    const ended = ensemble.kill(leader, ENDS[end]);
    await until('another leader', WAIT_MS, async () => {
      const modes = await Promise.all(survivors.map(({ sid }) => ensemble.mode(sid)));
      return modes.includes('leader');
    });
    await ended;
    await haveWritten(writers, WRITES_AFTER);
    return gapOf(writers, fromMs);
  } finally {
    for (const writer of writers) writer.stop();
    // A host has killed the one that hung.
    if (ensemble.pid(leader) !== undefined) await ensemble.kill(leader, 'SIGCONT');
    else await ensemble.restart(leader);
    await ensemble.serving();
  }
}

/** One that was hung may go on saying that it leads, beside the one that does. */
async function theLeader(ensemble: Ensemble): Promise<number> {
  return await until('one leader and its followers', WAIT_MS, async () => {
    const { servers } = ensemble;
    const modes = await Promise.all(servers.map(({ sid }) => ensemble.mode(sid)));
    const followers = modes.filter((mode) => mode === 'follower').length;
    return followers === servers.length - 1 && servers[modes.indexOf('leader')]?.sid;
  });
}

/** Some for each server; resolves when all are at work. */
export async function startWriters(
  connectString: string,
  servers: readonly HostPort[],
  { writersPerServer, dataBytes }: Omit<RoundOptions, 'end'>,
): Promise<readonly FailoverWriter[]> {
  const paths = servers.flatMap(({ host, port }) =>
    Array.from({ length: writersPerServer }, (_, i) => `${ROOT}/${host}-${port}-${i}`),
  );
  await makeZnodes(connectString, paths);
  const data = new Uint8Array(dataBytes);
  const writers = paths.map((path, i) => {
    const first = Math.floor(i / writersPerServer);
    return new FailoverWriter([...servers.slice(first), ...servers.slice(0, first)], path, data);
  });
  for (const writer of writers) writer.start();
  await haveWritten(writers, WRITES_BEFORE);
  return writers;
}

async function makeZnodes(connectString: string, paths: readonly string[]): Promise<void> {
  const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: 30_000 });
  await client.connect();
  for (const path of [ROOT, ...paths]) {
    if ((await client.exists(path)) === null) await client.create(path, '');
  }
  await client.close();
}

/** Resolves when each writer has written so many more. */
export async function haveWritten(
  writers: readonly FailoverWriter[],
  count: number,
): Promise<void> {
  const due = writers.map(({ ackedAtMs }) => ackedAtMs.length + count);
  await until('writes', WAIT_MS, () =>
    writers.every(({ ackedAtMs }, i) => ackedAtMs.length >= (due[i] ?? 0)),
  );
}
