/**
 * `npm run suite -- bench-registry`: services renew their leases every five seconds on three
 * servers, each time over a new connection. Reports the writes, each server's CPU use and another
 * client's latency, also during a lookup of the whole service registry.
 */
import fs from 'node:fs';
import net from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { serverReport } from '../helpers/admin/four-letter.ts';
import { startRegistries } from '../helpers/admin/registry.ts';
import { parseCpuSeconds } from './process-usage.ts';
import { useScratchDirectory } from './scratch.ts';

const { values } = parseArgs({
  options: {
    services: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '6' },
  },
});
const SERVICES = Number(values.services);
const ROUND_MS = 5000;
const SIDS = [1, 2, 3];
const BODY = '{"endpoint":"http://pi3.local:2060/Vector"}';

useScratchDirectory();
const { ensemble, registryOf } = await startRegistries(3, { tickTimeMs: 2000, nodeFlags: [] });
const bystander = new ZooKeeperClient({ connectString: `127.0.0.1:${ensemble.clientPorts[0]}` });

/** Returns the HTTP status. Uses a raw socket to leave the CPU to the servers. */
function send(service: number, request: string): Promise<string> {
  return new Promise((resolve) => {
    const from = { localAddress: `127.0.1.${1 + (service % 250)}` };
    const socket = net.connect({
      host: '127.0.0.1',
      port: registryOf(1 + (service % 3)).port,
      ...from,
    });
    let status = 'none';
    socket.once('data', (chunk) => (status = chunk.toString('latin1', 9, 12))).resume();
    socket.on('error', () => undefined).on('close', () => resolve(status));
    const headers = `Host: 127.0.0.1\r\nConnection: close\r\nContent-Length: ${BODY.length}`;
    socket.write(`${request} HTTP/1.1\r\n${headers}\r\n\r\n${BODY}`);
  });
}

function put(service: number): Promise<string> {
  return send(service, `PUT /ISoS/System${service % 100}/Ces/Service${service}/one?ttl=40`);
}

async function registerAll(): Promise<string[]> {
  const statuses: string[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < SERVICES) statuses.push(await put(next++));
  };
  await Promise.all(Array.from({ length: 48 }, work));
  return statuses;
}

async function renewAll(rounds: number): Promise<string[]> {
  const startMs = performance.now();
  const puts: Promise<string>[] = [];
  for (let i = 0; i < rounds * SERVICES; i += 1) {
    while (performance.now() < startMs + (i * ROUND_MS) / SERVICES) await delay(1);
    puts.push(put(i % SERVICES));
  }
  return await Promise.all(puts);
}

/** The kernel counts whole page-cache folios, which may be far more than reaches the disk. */
function readUsage(sid: number): { processorMs: number; writtenBytes: number } {
  const read = (name: string) => fs.readFileSync(`/proc/${ensemble.pid(sid)}/${name}`, 'utf8');
  const [, written] = /^write_bytes: (\d+)/m.exec(read('io')) ?? [];
  return { processorMs: 1000 * parseCpuSeconds(read('stat')), writtenBytes: Number(written) };
}

async function zxid(): Promise<number> {
  return Number((await serverReport(ensemble.server(1).clientPort))?.zxid);
}

async function measure(name: string, work: () => Promise<string[]>): Promise<void> {
  const [firstZxid, before, startMs] = [await zxid(), SIDS.map(readUsage), performance.now()];
  let isDone = false;
  const done = work().finally(() => (isDone = true));
  let longestMs = 0;
  while (!isDone) {
    const requestStartMs = performance.now();
    await bystander.exists('/');
    longestMs = Math.max(longestMs, performance.now() - requestStartMs);
    await delay(5);
  }
  const elapsedMs = performance.now() - startMs;
  const counts: Record<string, number> = {};
  for (const status of await done) counts[status] = (counts[status] ?? 0) + 1;
  const lines = before.map(({ processorMs, writtenBytes }, i) => {
    const now = readUsage(i + 1);
    const cores = ((now.processorMs - processorMs) / elapsedMs).toFixed(2);
    return `  server ${i + 1}: ${cores} cores, ${now.writtenBytes - writtenBytes} bytes dirtied\n`;
  });
  process.stdout.write(
    `${name}: ${(elapsedMs / 1000).toFixed(1)} s, statuses ${JSON.stringify(counts)}, ` +
      `${(await zxid()) - firstZxid} transactions, ` +
      `another client waited at most ${longestMs.toFixed(0)} ms\n${lines.join('')}`,
  );
}

try {
  await bystander.connect();
  await measure('registering', registerAll);
  // Lets the snapshots triggered by the registrations finish.
  await renewAll(1);
  await measure('renewing', () => renewAll(Number(values.rounds)));
  await measure('full lookup', async () => [await send(0, 'GET /ISoS')]);
} finally {
  await bystander.close();
  await ensemble.stop();
}
