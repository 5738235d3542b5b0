/**
 * The entry to what `picket up` is made of: options come in, a local ensemble of processes goes
 * out. Never is a process ended that `picket up` did not start, and never are the data of an
 * ensemble taken over at a risk to acknowledged writes.
 *
 * This file plans the ports, directories and configurations. With the base port 2181 the ports are
 * the usual ones; another base port moves all of them by the same distance.
 */
import path from 'node:path';
import { DEFAULT_BASE } from '../../config/keys/mqtt-base.ts';
import type { MqttConfig } from '../../config/peer-config.ts';
import { UpError } from './up-error.ts';

export const PEERS_DEFAULT = 3;
export const DIR_DEFAULT = '.picket';
export const BASE_PORT_DEFAULT = 2181;
/** More peers on one machine show nothing about a cluster. */
export const PEERS_MAX = 7;
const QUORUM_OFFSET = 707;
const ELECTION_OFFSET = 1707;
const MQTT_OFFSET = -298;
const PAGE_OFFSET = 8080 - BASE_PORT_DEFAULT;
const REGISTRY_OFFSET = 2058 - BASE_PORT_DEFAULT;
export const PORT_MIN = 1024;
export const PORT_MAX = 65_535;
/** With a lower base port, the MQTT port would be a privileged one. */
export const BASE_PORT_MIN = PORT_MIN - MQTT_OFFSET;
export const BASE_PORT_MAX = PORT_MAX - ELECTION_OFFSET - PEERS_MAX;

export interface UpOptions {
  readonly peers: number;
  readonly dir: string;
  /** Undefined: the usual ports, as far as they are free. */
  readonly basePort?: number | undefined;
  /** The URL of a broker to use in place of the embedded one. */
  readonly mqtt?: string;
  readonly mqttTopic?: string;
  readonly mqttUsername?: string;
  readonly mqttPasswordFile?: string;
}

/** Ports by their `name`, in place of the usual ones. */
export type ChosenPorts = Readonly<Record<string, number>>;

export interface PeerPlan {
  readonly sid: number;
  readonly clientPort: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly pagePort: number;
  readonly registryPort: number;
  readonly dataDir: string;
  readonly configFile: string;
  readonly logFile: string;
}

export interface UpPlan {
  /** Absolute, as are all paths of the peers. */
  readonly dir: string;
  readonly peers: readonly PeerPlan[];
  readonly options: UpOptions;
  /** All that are listened on. */
  readonly ports: readonly PlannedPort[];
  /** Of the embedded broker; undefined where there is none. */
  readonly mqttPort: number | undefined;
  readonly mqtt: MqttConfig;
  /** `127.0.0.1:2181,...` for clients. */
  readonly connectString: string;
}

export interface PlannedPort {
  readonly name: string;
  readonly purpose: string;
  readonly port: number;
  readonly usualPort: number;
  /** It was asked for, and must not be moved. */
  readonly isFixed: boolean;
}

/** Adds a port to the plan, and returns its number. */
type AddPort = (name: string, purpose: string, offset: number, mayAlwaysMove?: boolean) => number;

/** Throws UpError for options that cannot work. */
export function makePlan(options: UpOptions, chosen: ChosenPorts = {}): UpPlan {
  const { peers, dir, basePort = BASE_PORT_DEFAULT, mqttPasswordFile: passwordFile } = options;
  if (!Number.isInteger(peers) || peers < 1 || peers > PEERS_MAX) {
    throw UpError.usage(
      `--peers ${peers}: an ensemble here has 1 to ${PEERS_MAX} peers; try 3 or 5`,
    );
  }
  if (!Number.isInteger(basePort) || basePort < BASE_PORT_MIN || basePort > BASE_PORT_MAX) {
    const range = `${BASE_PORT_MIN} to ${BASE_PORT_MAX}`;
    throw UpError.usage(
      `--base-port ${basePort}: must be ${range}, so that all ports fit; try 2181`,
    );
  }
  const root = path.resolve(dir);
  const ports: PlannedPort[] = [];
  const add: AddPort = (name, purpose, offset, mayAlwaysMove = false) => {
    const usualPort = withinPorts(basePort + offset);
    const port = chosen[name] ?? usualPort;
    const isFixed = options.basePort !== undefined && !mayAlwaysMove;
    ports.push({ name, purpose, port, usualPort, isFixed });
    return port;
  };
  const mqttPort = options.mqtt === undefined ? add('mqtt', 'MQTT broker', MQTT_OFFSET) : undefined;
  const plans = Array.from({ length: peers }, (_, i) => planPeer(root, i + 1, peers === 1, add));
  return {
    dir: root,
    peers: plans,
    options,
    ports,
    mqttPort,
    mqtt: {
      url: options.mqtt ?? `mqtt://127.0.0.1:${mqttPort}`,
      topic: options.mqttTopic ?? DEFAULT_BASE,
      username: options.mqttUsername,
      passwordFile: passwordFile === undefined ? undefined : path.resolve(passwordFile),
    },
    connectString: plans.map((peer) => `127.0.0.1:${peer.clientPort}`).join(','),
  };
}

/** Beyond the highest port, counting goes on at the lowest. */
export function withinPorts(port: number): number {
  return port > PORT_MAX ? port - PORT_MAX + PORT_MIN : port;
}

/** How many of `peers` make a majority. */
export function majorityOf(peers: number): number {
  return Math.floor(peers / 2) + 1;
}

export function zooCfg(plan: UpPlan, peer: PeerPlan, superDigest: string): string {
  const lines = [
    '# Written by `picket up` each time it starts; a change made here does not last.',
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    `dataDir=${propertyValue(peer.dataDir)}`,
    `clientPort=${peer.clientPort}`,
    'clientPortAddress=127.0.0.1',
    `admin.serverPort=${peer.pagePort}`,
    `picket.isos.port=${peer.registryPort}`,
    `DigestAuthenticationProvider.superDigest=${superDigest}`,
    '4lw.commands.whitelist=*',
    'picket.trial=true',
  ];
  for (const [key, value] of Object.entries(plan.mqtt)) {
    if (value !== undefined) lines.push(`picket.mqtt.${key}=${propertyValue(value)}`);
  }
  // One peer alone is a standalone server, as in ZooKeeper.
  if (plan.peers.length > 1) {
    for (const { sid, quorumPort, electionPort, clientPort } of plan.peers) {
      const client = `127.0.0.1:${clientPort}`;
      lines.push(`server.${sid}=127.0.0.1:${quorumPort}:${electionPort};${client}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

function planPeer(root: string, sid: number, isAlone: boolean, add: AddPort): PeerPlan {
  const port = (kind: string, offset: number): number =>
    add(`${kind}.${sid}`, `${kind} port of peer ${sid}`, offset + sid - 1);
  const httpPort = (kind: string, offset: number): number =>
    add(`${kind}.${sid}`, `${kind} of peer ${sid}`, offset, true);
  const dir = path.join(root, String(sid));
  return {
    sid,
    clientPort: port('client', 0),
    quorumPort: isAlone ? 0 : port('quorum', QUORUM_OFFSET),
    electionPort: isAlone ? 0 : port('election', ELECTION_OFFSET),
    pagePort: httpPort('page', PAGE_OFFSET + sid - 1),
    // Downwards, because the examples of the registry use the ports above it.
    registryPort: httpPort('registry', REGISTRY_OFFSET - sid + 1),
    dataDir: path.join(dir, 'data'),
    configFile: path.join(dir, 'zoo.cfg'),
    logFile: path.join(dir, 'peer.log'),
  };
}

/** Java properties: a backslash escapes, and characters outside ASCII are written as \uXXXX. */
function propertyValue(text: string): string {
  const escapeUnit = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll('\\', '\\\\').replace(/[^\x20-\x7e]/g, escapeUnit);
}
