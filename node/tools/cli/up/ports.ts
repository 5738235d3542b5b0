/**
 * Chooses the ports before anything starts. A port that is in use is replaced by a free one, and
 * DIR/ports.json stores the choice for the next start. With --base-port, the ensemble and broker
 * ports are fixed and that file is not used.
 */
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { isInteger, parseFields } from '../../../common/formats/json.ts';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { upCommand } from './messages.ts';
import {
  BASE_PORT_DEFAULT,
  type ChosenPorts,
  makePlan,
  type PlannedPort,
  PORT_MAX,
  PORT_MIN,
  type UpPlan,
  wrapPort,
} from './plan.ts';
import { identifyProduct } from './srvr.ts';

/** Alternative base ports to suggest when the requested ports are in use. */
const BASE_PORTS = [12_181, 22_181, 32_181, 42_181, 52_181];
/** Ports are tried in steps of 10, which keeps the last digit and skips other servers' ports. */
const STEP = 10;
const STEPS_MAX = 200;
/** Kept free, because the services in the service registry examples listen on them. */
const EXAMPLE_PORTS = Array.from({ length: 12 }, (_, i) => 2059 + i);
const IN_USE = 'is in use';
const TIMEOUT_MS = 1000;

/** Returns the plan with free ports, and prints each non-default port. Throws CommandError. */
export async function choosePorts(
  defaults: UpPlan,
  print: (text: string) => void,
): Promise<UpPlan> {
  await checkPorts(defaults);
  const savedPorts = defaults.options.basePort === undefined ? readSavedPorts(defaults) : {};
  const { ports } = makePlan(defaults.options, savedPorts);
  const reserved = new Set([...EXAMPLE_PORTS, ...ports.map(({ port }) => port)]);
  const chosenPorts: Record<string, number> = {};
  for (const { name, port, defaultPort, purpose, isFixed } of ports) {
    const isDuplicate = Object.values(chosenPorts).includes(port);
    const reason = isFixed ? undefined : isDuplicate ? IN_USE : await probePort(port);
    const freePort = reason === undefined ? port : await nextFreePort(port, reserved);
    if (freePort === undefined) {
      // The ensemble can run without this port. The broker reports it if it is still in use.
      if (name === 'websocket') continue;
      throw new CommandError(
        `neither port ${port} nor ${STEPS_MAX} others can be opened on 127.0.0.1; check that ` +
          'the loopback interface is up, or choose a --base-port',
      );
    }
    chosenPorts[name] = freePort;
    reserved.add(freePort);
    if (reason !== undefined)
      print(`Note: port ${port} ${reason}, so the ${purpose} is on ${freePort}.`);
    else if (port !== defaultPort) print(`Note: the ${purpose} is on ${port}, as last time.`);
    if (freePort === defaultPort) continue;
    if (defaultPort === BASE_PORT_DEFAULT) print(await defaultClientPortNote());
    if (name === 'mqtt' && reason !== undefined) {
      print(`      To publish to a broker on ${port} instead, add --mqtt mqtt://127.0.0.1:${port}`);
    }
  }
  return makePlan(defaults.options, chosenPorts);
}

/** Saves the ports in DIR/ports.json, unless --base-port is set. The directory must exist. */
export function savePorts(plan: UpPlan): void {
  if (plan.options.basePort !== undefined) return;
  const chosenPorts = Object.fromEntries(plan.ports.map(({ name, port }) => [name, port]));
  const text = JSON.stringify({ ...readSavedPorts(plan), ...chosenPorts }, null, 2);
  fs.writeFileSync(savedPortsFile(plan), `${text}\n`);
}

/** Throws a CommandError that lists every requested port that cannot be opened, with a remedy. */
export async function checkPorts(plan: UpPlan): Promise<void> {
  const unavailable = await findUnavailablePorts(plan);
  const [first] = unavailable;
  if (first === undefined) return;
  const lines = unavailable.map(
    ({ port, purpose, reason }) => `port ${port} (${purpose}) ${reason}`,
  );
  throw new CommandError(
    `${lines.join('\n')}\nFind the process: ${listenerCommand(first.port)}\nStop it, or use ` +
      `other ports: ${await alternativeCommand(plan, plan.dir)}`,
  );
}

/** The command that starts an ensemble of the same size in `dir`, on free ports. */
export async function alternativeCommand({ peers }: UpPlan, dir: string): Promise<string> {
  const options = { peers: peers.length, dir };
  for (const basePort of BASE_PORTS) {
    const unavailable = await findUnavailablePorts(makePlan({ ...options, basePort }));
    if (unavailable.length === 0) return upCommand({ ...options, basePort });
  }
  return upCommand(options);
}

/** A note on what is listening on 2181, because clients connect there by default. */
async function defaultClientPortNote(): Promise<string> {
  const port = BASE_PORT_DEFAULT;
  const listener =
    (await probePort(port)) === undefined
      ? 'nothing'
      : ((await identifyProduct(port, TIMEOUT_MS)) ?? `another program (${listenerCommand(port)})`);
  return `      Clients connect to ${port} by default, and will find ${listener} there.`;
}

function listenerCommand(port: number): string {
  if (process.platform === 'win32') return `netstat -ano | findstr :${port}`;
  return process.platform === 'linux' ? `ss -ltnp 'sport = :${port}'` : `lsof -i :${port}`;
}

function savedPortsFile({ dir }: UpPlan): string {
  return path.join(dir, 'ports.json');
}

/** Ignores unreadable or invalid entries, so those ports are chosen again. */
function readSavedPorts(plan: UpPlan): ChosenPorts {
  const entries = Object.entries(parseFields(readOrEmpty(savedPortsFile(plan))));
  return Object.fromEntries(
    entries.flatMap(([name, port]) => (isInteger(port, PORT_MIN, PORT_MAX) ? [[name, port]] : [])),
  );
}

async function nextFreePort(
  unavailable: number,
  reserved: ReadonlySet<number>,
): Promise<number | undefined> {
  for (let step = 1; step <= STEPS_MAX; step += 1) {
    const port = wrapPort(unavailable + step * STEP);
    if (!reserved.has(port) && (await probePort(port)) === undefined) return port;
  }
  return undefined;
}

async function findUnavailablePorts(
  plan: UpPlan,
): Promise<readonly (PlannedPort & { reason: string })[]> {
  const unavailable = [];
  for (const planned of plan.ports.filter(({ isFixed }) => isFixed)) {
    const reason = await tryListen(planned.port, '127.0.0.1');
    if (reason !== undefined) unavailable.push({ ...planned, reason });
  }
  return unavailable;
}

/** Why the port is unavailable; undefined if it is free on both IPv4 and IPv6 `localhost`. */
async function probePort(port: number): Promise<string | undefined> {
  const reason = await tryListen(port, '127.0.0.1');
  if (reason !== undefined) return reason;
  if ((await tryListen(port, '::1')) === IN_USE) return IN_USE;
  // Windows and macOS allow binding 127.0.0.1 even if a program listens on all addresses, so also
  // try to connect.
  return process.platform !== 'linux' && (await acceptsConnections(port)) ? IN_USE : undefined;
}

function tryListen(port: number, host: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', ({ code, message }: NodeJS.ErrnoException) => {
      resolve(code === 'EADDRINUSE' ? IN_USE : `cannot be opened (${code ?? message})`);
    });
    server.listen({ port, host, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

function acceptsConnections(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ port, host: '127.0.0.1', timeout: TIMEOUT_MS });
    for (const event of ['connect', 'error', 'timeout']) {
      socket.once(event, () => {
        socket.destroy();
        resolve(event === 'connect');
      });
    }
  });
}
