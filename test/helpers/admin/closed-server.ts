/**
 * A closed server with every HTTP service, word and metric enabled, and a laptop beside it. Both
 * are network namespaces. Tunnels let the test connect from either with its usual clients.
 */
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import type { TestContext } from 'node:test';
import { LateBoard } from '../net/late-boards.ts';
import { until } from '../system/processes.ts';
import { ADMIN_CONFIG } from './admin-port.ts';

export const BOARD_ADDRESS = '10.99.0.1';
export const LAPTOP_ADDRESS = '10.99.0.2';
export const PORTS = { client: 2181, admin: 8080, registry: 8081, metrics: 7000 } as const;

const CONFIG = [
  'picket.access=closed',
  `server.1=${BOARD_ADDRESS}:2888:3888`,
  'standaloneEnabled=false',
  '4lw.commands.whitelist=*',
  'enforceQuota=true',
  ...ADMIN_CONFIG.filter((line) => !line.startsWith('admin.serverPort')),
  'admin.serverAddress=0.0.0.0',
  'admin.rateLimiterIntervalInMS=0',
  'picket.page=write',
  `picket.isos.port=${PORTS.registry}`,
  'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
  `metricsProvider.httpPort=${PORTS.metrics}`,
];

/** Each connection to the Unix socket begins with the port, in two bytes. */
const RELAY = `const [net, [, file, host]] = [require('net'), process.argv];
  net.createServer({ allowHalfOpen: true }, (near) => near.once('readable', () => {
    const far = net.connect({ host, port: near.read(2).readUInt16BE(), allowHalfOpen: true });
    require('stream').pipeline(near, far, near, () => {});
  })).listen(file, () => console.log('ready'));`;

/** Returns a loopback port of the test that leads to this port of the server. */
export type Tunnel = (port: number) => Promise<number>;

export async function startClosedServer(t: TestContext, lines: readonly string[] = []) {
  const board = await LateBoard.create();
  t.after(() => board.remove());
  const laptop = await LateBoard.create(board);
  t.after(() => laptop.remove());
  await Promise.all([board.assignAddresses(1), laptop.assignAddresses(2)]);
  const { configFile, dir } = board.home;
  board.configure(1, [...CONFIG, ...lines]);
  await board.picket(['server', configFile]).waitFor(/the web UI is at/);
  const isServing = async () => /Mode: leader/.test(await board.sendFourLetterWord('srvr'));
  await until('the server to serve', 30_000, isServing);
  const picket = (...args: string[]): Promise<string> =>
    board.picket([...args, '--config', configFile]).awaitSuccess();
  return {
    board,
    laptop,
    picket,
    fromBoard: await openTunnels(t, board, '127.0.0.1'),
    fromLaptop: await openTunnels(t, laptop, BOARD_ADDRESS),
    addUser: async (name: string, password: string): Promise<void> => {
      const file = path.join(dir, 'password');
      fs.writeFileSync(file, `${password}\n`, { mode: 0o600 });
      await picket('user', 'add', name, '--password-file', file);
    },
  };
}

async function openTunnels(t: TestContext, from: LateBoard, host: string): Promise<Tunnel> {
  const file = path.join(from.home.dir, 'relay.sock');
  await from.start([process.execPath, '-e', RELAY, file, host]).waitFor(/ready/);
  return async (port) => {
    const server = net.createServer({ allowHalfOpen: true }, (near) => {
      const far = net.connect({ path: file, allowHalfOpen: true });
      far.write(Uint8Array.of(port >> 8, port));
      pipeline(near, far, near, () => {});
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => void server.close());
    return (server.address() as net.AddressInfo).port;
  };
}
