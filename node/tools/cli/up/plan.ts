/**
 * Plans the ports, directories and configuration files of `picket up`. Base port 2181 gives the
 * default ports; any other base port shifts all of them by the same offset.
 *
 * `picket up` never terminates a process that it did not start, and never reuses data if that could
 * lose acknowledged writes.
 */
import path from 'node:path';
import { DEFAULT_BASE } from '../../../common/config/keys/mqtt-base.ts';
import { buildMqttTls } from '../../../common/config/keys/mqtt-tls-keys.ts';
import type { MqttConfig } from '../../../common/config/peer-config.ts';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import { CommandError } from '../../management/command/command-error.ts';

export const SERVERS_DEFAULT = 3;
export const DIR_DEFAULT = '.picket';
export const BASE_PORT_DEFAULT = 2181;
/** More servers on one machine would demonstrate nothing new. */
export const SERVERS_MAX = 7;
const QUORUM_OFFSET = 707;
const ELECTION_OFFSET = 1707;
const MQTT_OFFSET = -298;
const WEBSOCKET_OFFSET = 9001 - BASE_PORT_DEFAULT;
const WEB_UI_OFFSET = 8080 - BASE_PORT_DEFAULT;
const REGISTRY_OFFSET = 2058 - BASE_PORT_DEFAULT;
export const PORT_MIN = 1024;
export const PORT_MAX = 65_535;
/** A lower base port would make the MQTT port privileged. */
export const BASE_PORT_MIN = PORT_MIN - MQTT_OFFSET;
export const BASE_PORT_MAX = PORT_MAX - ELECTION_OFFSET - SERVERS_MAX;

export interface UpOptions {
  readonly peers: number;
  readonly dir: string;
  /** Undefined to use the default ports where they are free. */
  readonly basePort?: number | undefined;
  /** The URL of a broker to use instead of the embedded one. */
  readonly mqtt?: string;
  readonly mqttTopic?: string;
  readonly mqttValues?: boolean;
  /** Comma-separated subtrees. */
  readonly mqttWritable?: string;
  readonly mqttHomeAssistant?: boolean;
  readonly mqttUsername?: string;
  readonly mqttPasswordFile?: string;
  readonly mqttCaFile?: string;
  readonly mqttKeyStore?: string;
  readonly mqttKeyStorePasswordFile?: string;
}

/** Overrides of the default ports, keyed by `PlannedPort.name`. */
export type ChosenPorts = Readonly<Record<string, number>>;

export interface ServerPlan {
  readonly sid: number;
  readonly clientPort: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly webUiPort: number;
  readonly registryPort: number;
  readonly dataDir: string;
  readonly configFile: string;
  readonly logFile: string;
}

export interface UpPlan {
  /** An absolute path, like all paths in the plan. */
  readonly dir: string;
  readonly peers: readonly ServerPlan[];
  readonly options: UpOptions;
  /** All listening ports. */
  readonly ports: readonly PlannedPort[];
  /** The embedded broker's port; undefined with an external broker. */
  readonly mqttPort: number | undefined;
  /** The embedded broker's port for browsers. */
  readonly webSocketPort: number | undefined;
  readonly mqtt: MqttConfig;
  /** `127.0.0.1:2181,...` for clients. */
  readonly connectString: string;
}

export interface PlannedPort {
  readonly name: string;
  readonly purpose: string;
  readonly port: number;
  readonly defaultPort: number;
  /** The user requested this port, so it must not be moved. */
  readonly isFixed: boolean;
}

/** Adds a port to the plan and returns its number. */
type AddPort = (name: string, purpose: string, offset: number, isMovable?: boolean) => number;

/** Throws CommandError for invalid options. */
export function makePlan(options: UpOptions, chosenPorts: ChosenPorts = {}): UpPlan {
  const { peers, dir, basePort = BASE_PORT_DEFAULT, mqttPasswordFile: passwordFile } = options;
  if (!Number.isInteger(peers) || peers < 1 || peers > SERVERS_MAX) {
    throw new CommandError(
      `--peers ${peers}: a local ensemble has 1 to ${SERVERS_MAX} servers; try 3 or 5`,
    );
  }
  if (!Number.isInteger(basePort) || basePort < BASE_PORT_MIN || basePort > BASE_PORT_MAX) {
    const range = `${BASE_PORT_MIN} to ${BASE_PORT_MAX}`;
    throw new CommandError(
      `--base-port ${basePort}: must be ${range}, so that all ports fit; try 2181`,
    );
  }
  const root = path.resolve(dir);
  const ports: PlannedPort[] = [];
  const add: AddPort = (name, purpose, offset, isMovable = false) => {
    const defaultPort = wrapPort(basePort + offset);
    const port = chosenPorts[name] ?? defaultPort;
    const isFixed = options.basePort !== undefined && !isMovable;
    ports.push({ name, purpose, port, defaultPort, isFixed });
    return port;
  };
  const mqttPort = options.mqtt === undefined ? add('mqtt', 'MQTT broker', MQTT_OFFSET) : undefined;
  const plans = Array.from({ length: peers }, (_, i) => planServer(root, i + 1, peers === 1, add));
  // Last, so that it gives way to every other port.
  const webSocketPort =
    mqttPort === undefined
      ? undefined
      : add('websocket', 'MQTT WebSocket listener', WEBSOCKET_OFFSET, true);
  const tlsFiles = listMqttTlsFiles(options);
  return {
    dir: root,
    peers: plans,
    options,
    ports,
    mqttPort,
    webSocketPort,
    mqtt: {
      url: options.mqtt ?? `mqtt://127.0.0.1:${mqttPort}`,
      topic: options.mqttTopic ?? DEFAULT_BASE,
      username: options.mqttUsername,
      passwordFile: passwordFile === undefined ? undefined : path.resolve(passwordFile),
      ...(tlsFiles.size === 0 ? {} : { tls: buildMqttTls((key) => tlsFiles.get(key)) }),
    },
    connectString: plans.map((server) => `127.0.0.1:${server.clientPort}`).join(','),
  };
}

/** Absolute paths by their zoo.cfg key. */
export function listMqttTlsFiles(options: UpOptions): ReadonlyMap<string, string> {
  const files = Object.entries({
    'picket.mqtt.caFile': options.mqttCaFile,
    'picket.mqtt.keyStore.location': options.mqttKeyStore,
    'picket.mqtt.keyStore.passwordPath': options.mqttKeyStorePasswordFile,
  });
  return new Map(
    files.flatMap(([key, file]) => (file === undefined ? [] : [[key, path.resolve(file)]])),
  );
}

/** Wraps a number above PORT_MAX around to the start of the unprivileged ports. */
export function wrapPort(port: number): number {
  return port > PORT_MAX ? port - PORT_MAX + PORT_MIN : port;
}

export function majorityOf(peers: number): number {
  return Math.floor(peers / 2) + 1;
}

export function generateZooCfg(plan: UpPlan, server: ServerPlan, superDigest: string): string {
  const lines = [
    '# Generated by `picket up` at every start. Manual changes are overwritten.',
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    `dataDir=${escapePropertyValue(server.dataDir)}`,
    `clientPort=${server.clientPort}`,
    'clientPortAddress=127.0.0.1',
    `admin.serverPort=${server.webUiPort}`,
    `picket.isos.port=${server.registryPort}`,
    `DigestAuthenticationProvider.superDigest=${superDigest}`,
    '4lw.commands.whitelist=*',
    'picket.trial=true',
  ];
  for (const [key, value] of Object.entries(plan.mqtt)) {
    if (typeof value === 'string') lines.push(`picket.mqtt.${key}=${escapePropertyValue(value)}`);
  }
  for (const [key, file] of listMqttTlsFiles(plan.options)) {
    lines.push(`${key}=${escapePropertyValue(file)}`);
  }
  // The embedded broker listens only on loopback, which a closed ensemble admits anyway.
  if (plan.mqttPort !== undefined) lines.push('picket.mqtt.public=true');
  lines.push(...mqttFeatureLines(plan.options));
  // A single server runs standalone, as in ZooKeeper.
  if (plan.peers.length > 1) {
    for (const { sid, quorumPort, electionPort, clientPort } of plan.peers) {
      const client = `127.0.0.1:${clientPort}`;
      lines.push(`server.${sid}=127.0.0.1:${quorumPort}:${electionPort};${client}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

/** The zoo.cfg lines for the optional features of the MQTT bridge. */
export function mqttFeatureLines(options: UpOptions): string[] {
  const values = Object.entries({
    catchUp: true,
    locks: true,
    values: options.mqttValues,
    writable: options.mqttWritable,
    homeAssistant: options.mqttHomeAssistant,
  });
  return values
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `picket.mqtt.${name}=${escapePropertyValue(String(value))}`);
}

function planServer(root: string, sid: number, isStandalone: boolean, add: AddPort): ServerPlan {
  const port = (kind: string, offset: number): number =>
    add(`${kind}.${sid}`, `${kind} port of server ${sid}`, offset + sid - 1);
  const httpPort = (kind: string, offset: number): number =>
    add(
      `${kind}.${sid}`,
      `${kind === 'page' ? 'web UI' : 'service registry'} of server ${sid}`,
      offset,
      true,
    );
  const dir = path.join(root, String(sid));
  return {
    sid,
    clientPort: port('client', 0),
    quorumPort: isStandalone ? 0 : port('quorum', QUORUM_OFFSET),
    electionPort: isStandalone ? 0 : port('election', ELECTION_OFFSET),
    webUiPort: httpPort('page', WEB_UI_OFFSET + sid - 1),
    // Count downward from 2058, because the service registry examples use the ports above it.
    registryPort: httpPort('registry', REGISTRY_OFFSET - sid + 1),
    dataDir: path.join(dir, 'data'),
    configFile: path.join(dir, 'zoo.cfg'),
    logFile: path.join(dir, 'peer.log'),
  };
}
