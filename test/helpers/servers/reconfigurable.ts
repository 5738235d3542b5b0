/** Real servers with `reconfigEnabled=true`, to which more can be added. */
import type {
  DataAndStat,
  Reconfiguration,
  ZooKeeperClient,
} from '../../../node/client/session/zookeeper-client.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { ApacheEnsemble } from '../apache/apache.ts';
import { connectClient } from '../clients/client-tree.ts';
import { until } from '../system/processes.ts';
import { type Ensemble, type EnsembleServer, logsOf, serverLines } from './ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from './picket.ts';

const WAIT_MS = 90_000;

export const SUPER_LOGIN = 'super:secret';
export const RECONFIG_LINES: readonly string[] = [
  'reconfigEnabled=true',
  `DigestAuthenticationProvider.superDigest=${digestUser(SUPER_LOGIN)}`,
];

/** Starts a server whose zoo.cfg lists the members and itself, and waits until it follows. */
export function startNewcomer(
  sid: number,
  members: readonly EnsembleServer[],
  options: PicketOptions = {},
): Promise<PicketEnsemble> {
  const defaults = { config: [...RECONFIG_LINES, ...STABLE_LEADER], clientAddresses: true };
  return PicketEnsemble.start(1, { ...defaults, ...options, firstSid: sid, foreign: members });
}

export async function connectSuperUser(ensemble: Ensemble, sid: number): Promise<ZooKeeperClient> {
  const client = await connectClient(ensemble, [sid]);
  await client.addAuth('digest', SUPER_LOGIN);
  return client;
}

/** Retries until the leader counts the new voters, which only the leader knows. */
export function reconfigureWhenReady(
  client: ZooKeeperClient,
  change: Reconfiguration,
): Promise<DataAndStat> {
  return until('a quorum of the new voters', WAIT_MS, () =>
    client.reconfig(change).catch((error: Error) => {
      if (error.name !== 'NewConfigNoQuorum') throw error;
      return undefined;
    }),
  );
}

/** Comma-separated, as `reconfig` takes them. */
export function linesOf(servers: readonly EnsembleServer[]): string {
  return serverLines(servers, true).join();
}

/** The voters in the config znode, as the client's server has it after a sync. */
export async function readVoters(client: ZooKeeperClient): Promise<number[]> {
  await client.sync('/');
  const text = Buffer.from((await client.getConfig()).data ?? []).toString();
  return Array.from(text.matchAll(/^server\.(\d+)=.*:participant/gm), ([, sid]) => Number(sid));
}

/** Runs `body` on three ZooKeeper servers, and then on three Picket servers. */
export async function onBothKinds<T>(
  body: (ensemble: Ensemble) => Promise<T>,
): Promise<[apache: T, picket: T]> {
  const run = async (ensemble: Ensemble): Promise<T> => {
    try {
      return await body(ensemble);
    } catch (error) {
      throw new Error(`${errorMessage(error)}\n${logsOf(ensemble, 20)}`, { cause: error });
    } finally {
      await ensemble.stop();
    }
  };
  const options = {
    config: [...RECONFIG_LINES, ...STABLE_LEADER],
    clientAddresses: true,
    syncLimit: 60,
  };
  return [
    await run(await ApacheEnsemble.start(3, options)),
    await run(await PicketEnsemble.start(3, options)),
  ];
}

/** Hides what differs between two ensembles: the ports of their servers, and versions. */
export function withoutPorts(ensemble: Ensemble, text: string): string {
  const names = new Map<string, string>();
  for (const server of ensemble.servers) {
    for (const kind of ['quorumPort', 'electionPort', 'clientPort'] as const)
      names.set(`:${server[kind]}`, `:${kind}${server.sid}`);
  }
  return text
    .replace(/:\d+/g, (port) => names.get(port) ?? port)
    .replace(/version=[\da-f]+/g, 'version=*');
}
