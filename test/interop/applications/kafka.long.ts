/**
 * Three Kafka brokers in ZooKeeper mode, on Picket and on ZooKeeper as the control. A client
 * creates topics and produces messages while the ensemble's leader, then the controller, is killed.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { SMALL_JVM } from '../../helpers/apache/apache.ts';
import { KAFKA } from '../../helpers/apache/versions.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { failoverTest, killLeaderInBothRoles } from '../clients/leader-kills.ts';
import { LOAD_TIMEOUT_MS, ProgramLoad } from '../clients/load.ts';

const CHROOT = '/kafka';
const BROKER_IDS = [0, 1, 2];
const JAVA = [...SMALL_JVM, '-Djava.net.preferIPv4Stack=true', '-cp', KAFKA.classPath];
const LOG4J = [
  'log4j.rootLogger=WARN, out',
  'log4j.logger.kafka.server.KafkaServer=INFO',
  'log4j.appender.out=org.apache.log4j.ConsoleAppender',
  'log4j.appender.out.layout=org.apache.log4j.PatternLayout',
  'log4j.appender.out.layout.ConversionPattern=%d %p %c: %m%n',
];
const ZOOKEEPER_ERROR = / (WARN|ERROR) (org\.apache|kafka)\.(zookeeper|zk)\./g;

for (const target of ['Picket', 'ZooKeeper'] as const) {
  failoverTest('Kafka loses no acknowledged message', target, ['kafka'], async (ensemble) => {
    const dir = tempDir();
    const ports = await claimPorts(BROKER_IDS.length);
    const brokers = ports.map((port, id) => startBroker(ensemble, dir, id, port));
    const client = await connectClient(ensemble, [1, 2, 3]);
    try {
      for (const broker of brokers) await broker.waitFor(/\] started$/m, LOAD_TIMEOUT_MS);
      await runScenario(ensemble, client, brokers, ports);
    } catch (error) {
      const logs = brokers.map(({ output }, id) => `--- broker ${id}:\n${output.slice(-4000)}`);
      throw new Error([error instanceof Error ? error.stack : error, ...logs].join('\n'));
    } finally {
      await Promise.all([client.close(), ...brokers.map((broker) => broker.stop())]);
    }
    await assertEqualTrees(ensemble);
  });
}

async function runScenario(
  ensemble: Ensemble,
  client: ZooKeeperClient,
  brokers: readonly Program[],
  ports: readonly number[],
): Promise<void> {
  const addresses = ports.map((port) => `127.0.0.1:${port}`).join(',');
  const source = path.join(PROGRAMS_DIR, 'KafkaLoad.java');
  const load = new ProgramLoad(new Program('java', [...JAVA, source, addresses]));
  await load.awaitStarted();
  let round = 0;
  const before = await awaitCluster(client, 'three brokers', (it) => it.sessions.size === 3);
  const controller = brokers[before.controller];
  assert.ok(controller !== undefined);

  await killLeaderInBothRoles(ensemble, {
    sessionId: before.sessions.get(before.controller) ?? 0n,
    verify: async () => {
      round += 1;
      await load.awaitProgress(round);
      assert.deepEqual(await awaitCluster(client, 'the brokers', () => true), before);
      return controller.output.match(ZOOKEEPER_ERROR)?.length ?? 0;
    },
  });

  await controller.stop('SIGKILL');
  const after = await awaitCluster(
    client,
    'another controller',
    (it) => it.controller !== before.controller,
  );
  const survivors = [...before.sessions].filter(([id]) => id !== before.controller);
  assert.deepEqual([after.epoch, [...after.sessions]], [before.epoch + 1, survivors]);
  await load.awaitProgress(round + 1);
  const summary = await load.finish();
  assert.doesNotMatch(summary, /^FAILED/m);
  assert.match(summary, new RegExp(`^ACKNOWLEDGED [1-9]\\d* in ${round + 2}$`, 'm'));
}

function startBroker(ensemble: Ensemble, dir: string, id: number, port: number): Program {
  const file = path.join(dir, `broker-${id}.properties`);
  const settings = [
    `broker.id=${id}`,
    `listeners=PLAINTEXT://127.0.0.1:${port}`,
    `log.dirs=${path.join(dir, `broker-${id}`)}`,
    `zookeeper.connect=${ensemble.connectString}${CHROOT}`,
    'zookeeper.session.timeout.ms=30000',
    'min.insync.replicas=2',
    'auto.create.topics.enable=false',
    // The cleaner's buffer would take most of the heap.
    'log.cleaner.enable=false',
  ];
  // Kafka and log4j each ignore the other's keys.
  fs.writeFileSync(file, [...settings, ...LOG4J].join('\n'));
  return new Program('java', [...JAVA, `-Dlog4j.configuration=file:${file}`, 'kafka.Kafka', file]);
}

interface Cluster {
  readonly controller: number;
  readonly epoch: number;
  /** The owner of each broker's registration. */
  readonly sessions: ReadonlyMap<number, bigint>;
}

function awaitCluster(
  client: ZooKeeperClient,
  what: string,
  isExpected: (cluster: Cluster) => boolean,
): Promise<Cluster> {
  return until(what, LOAD_TIMEOUT_MS, async () => {
    // This client may be reconnecting, and there is no controller during its election.
    const cluster = await readCluster(client).catch(() => undefined);
    return cluster !== undefined && isExpected(cluster) && cluster;
  });
}

async function readCluster(client: ZooKeeperClient): Promise<Cluster> {
  const readJson = async (name: string) =>
    JSON.parse(Buffer.from((await client.getData(`${CHROOT}/${name}`)).data ?? []).toString());
  await client.sync(CHROOT);
  const controller = (await readJson('controller')).brokerid;
  const epoch = await readJson('controller_epoch');
  const sessions = new Map<number, bigint>();
  for (const id of BROKER_IDS) {
    const stat = await client.exists(`${CHROOT}/brokers/ids/${id}`);
    if (stat) sessions.set(id, stat.ephemeralOwner.toBigInt());
  }
  return { controller, epoch, sessions };
}
