/** Debian's RabbitMQ and NATS as MQTT brokers. They listen on loopback only. */
import fs from 'node:fs';
import path from 'node:path';
import { claimPorts } from '../net/ports.ts';
import { Program } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';

/** The wrapper in /usr/sbin would switch to the system's user and directories. */
export const RABBITMQ_PROGRAM = '/usr/lib/rabbitmq/bin/rabbitmq-server';
export const NATS_PROGRAM = '/usr/sbin/nats-server';

export interface DebianBroker {
  readonly url: string;
  readonly port: number;
  readonly stop: () => Promise<void>;
}

export async function startRabbitMq(): Promise<DebianBroker> {
  const [port = 0, epmdPort = 0, distributionPort = 0] = await claimPorts(3);
  const dir = tempDir();
  const config = ['listeners.tcp = none', `mqtt.listeners.tcp.1 = 127.0.0.1:${port}`];
  // Otherwise Erlang starts an epmd that listens everywhere and outlives the test.
  const epmd = new Program('epmd', ['-d', '-address', '127.0.0.1', '-port', `${epmdPort}`]);
  await epmd.waitFor(/epmd running/);
  const broker = new Program(RABBITMQ_PROGRAM, [], {
    cwd: dir,
    env: {
      HOME: dir,
      ERL_EPMD_PORT: `${epmdPort}`,
      ERL_FLAGS: '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
      RABBITMQ_NODENAME: 'picket@localhost',
      RABBITMQ_DIST_PORT: `${distributionPort}`,
      RABBITMQ_CONF_ENV_FILE: write(dir, 'rabbitmq-env.conf', []),
      RABBITMQ_CONFIG_FILE: write(dir, 'rabbitmq.conf', config),
      RABBITMQ_ENABLED_PLUGINS_FILE: write(dir, 'plugins', ['[rabbitmq_mqtt].']),
      RABBITMQ_MNESIA_BASE: path.join(dir, 'data'),
      RABBITMQ_LOG_BASE: dir,
      RABBITMQ_LOGS: '-',
    },
  });
  await broker.waitFor(/Server startup complete/, 180_000);
  const stop = async (): Promise<void> => {
    for (const program of [broker, epmd]) await program.stop();
  };
  return { url: `mqtt://127.0.0.1:${port}`, port, stop };
}

export async function startNats(): Promise<DebianBroker> {
  const [port = 0, natsPort = 0] = await claimPorts(2);
  const dir = tempDir();
  const file = write(dir, 'nats.conf', [
    'server_name: picket',
    `listen: 127.0.0.1:${natsPort}`,
    `jetstream { store_dir: "${dir}" }`,
    `mqtt { listen: 127.0.0.1:${port} }`,
  ]);
  const broker = new Program(NATS_PROGRAM, ['-c', file]);
  await broker.waitFor(/Server is ready/);
  return { url: `mqtt://127.0.0.1:${port}`, port, stop: async () => void (await broker.stop()) };
}

function write(dir: string, name: string, lines: readonly string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}
