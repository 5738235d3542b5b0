/** Generates a board's `zoo.cfg` and validates the settings that a scenario adds to it. */
import { readConfig } from '../../../../common/config/load-config.ts';
import { CLUSTER_KEY } from '../../../../common/config/secret-file.ts';
import type { Findings } from '../../../../common/config/settings.ts';
import { digestUser } from '../../clients/identity.ts';
import { BoardsError, hasAutomaticVoters, hasSpares, type Layout } from '../boards.ts';
import type { BoardFiles } from './board-files.ts';
import type { Hardware } from './hardware.ts';

type Settings = Readonly<Record<string, string>>;

export const BOARDS_MAX = 9;
export const PORT_KEYS_MAX = 4;

const DEFAULTS = {
  tickTime: '500',
  initLimit: '10',
  syncLimit: '5',
  maxClientCnxns: '0',
  '4lw.commands.whitelist': '*',
};

/** The settings that `picket.voters` requires. */
const VOTER_DEFAULTS = {
  reconfigEnabled: 'true',
  'picket.cluster.tls': 'require',
  'db.autocreate': 'false',
};

/** Bind address keys for the ports that do not use `clientPortAddress`. */
const ADDRESS_KEYS = new Map([
  ['metricsProvider.httpPort', 'metricsProvider.httpHost'],
  ['admin.serverPort', 'admin.serverAddress'],
]);

/** These keys would let a scenario access files outside its run or bypass network faults. */
const RESERVED_KEYS =
  /^(zookeeper\.)?(data(Log)?Dir|clientPort(Address)?|server\..*|quorumListenOnAllIPs|.*File)$/;

export function checkLayout({ boards, config, portKeys = [] }: Layout): void {
  if (boards.length < 1 || boards.length > BOARDS_MAX) {
    throw new BoardsError(`a lab has 1 to ${BOARDS_MAX} boards, not ${boards.length}`);
  }
  if (portKeys.length > PORT_KEYS_MAX) {
    throw new BoardsError(`a board can have at most ${PORT_KEYS_MAX} additional ports: use fewer`);
  }
  const configs = [config, ...boards.map((board) => board.config)];
  for (const key of [...portKeys, ...configs.flatMap((keys) => Object.keys(keys ?? {}))]) {
    if (!/^[\w.-]+$/.test(key)) {
      throw new BoardsError(`${JSON.stringify(key)} is not a valid zoo.cfg key: correct it`);
    }
    if (RESERVED_KEYS.test(key)) {
      throw new BoardsError(`the lab assigns all files and addresses: remove ${key}`);
    }
  }
}

/** What `picket check` would report for a board with these settings. */
export function checkSettings(settings: Settings): Findings {
  const requiredKeys = { dataDir: '/d', clientPort: '1', 'server.1': 'a:2:3', 'server.2': 'b:2:3' };
  const text = formatProperties({
    ...DEFAULTS,
    ...(hasAutomaticVoters({ config: settings }) && VOTER_DEFAULTS),
    ...settings,
    ...requiredKeys,
    [CLUSTER_KEY.key]: '/k',
  });
  // Fake the only two files that are read: the cluster key and myid.
  const readText = (file: string): string =>
    file === '/k' ? 'k'.repeat(CLUSTER_KEY.bytesMin) : '1';
  return readConfig(text, { file: '', readText, hostNames: [] }).findings;
}

export interface ZooCfgInput {
  readonly sid: number;
  readonly servers: readonly number[];
  readonly layout: Layout;
  readonly files: BoardFiles;
  readonly hardware: Hardware;
  readonly login: string;
}

export function renderZooCfg(input: ZooCfgInput): string {
  const { sid, servers, layout, files, hardware, login } = input;
  const ports = hardware.clientPorts(sid);
  const keys: Record<string, string> = {
    ...DEFAULTS,
    'admin.enableServer': `${ports.has('admin.serverPort')}`,
    ...(hasAutomaticVoters(layout) && VOTER_DEFAULTS),
    ...layout.config,
    ...layout.boards[sid - 1]?.config,
    dataDir: files.dataDir,
    [CLUSTER_KEY.key]: files.key,
    ...(hasSpares(layout) && {
      reconfigEnabled: 'true',
      'DigestAuthenticationProvider.superDigest': digestUser(login),
    }),
  };
  for (const [key, { listenAddress }] of ports) {
    keys[key] = `${listenAddress.port}`;
    keys[ADDRESS_KEYS.get(key) ?? 'clientPortAddress'] = listenAddress.host;
  }
  for (const other of servers) {
    const { host, quorumPort, electionPort } = hardware.peerAddress(sid, other);
    const { isObserver, domains = {} } = layout.boards[other - 1] ?? {};
    const role = isObserver ? 'observer' : 'participant';
    keys[`server.${other}`] = `${host}:${quorumPort}:${electionPort}:${role}`;
    const domainPairs = Object.entries(domains).map(([name, value]) => `${name}=${value}`);
    if (domainPairs.length > 0) keys[`picket.domain.${other}`] = domainPairs.join();
  }
  return formatProperties(keys);
}

function formatProperties(keys: Settings): string {
  return Object.entries(keys)
    .map(([key, value]) => `${key}=${escapeValue(value)}\n`)
    .join('');
}

/** Escapes as in Java properties files, so that a value cannot inject another line. */
function escapeValue(value: string): string {
  return value.replaceAll('\\', '\\\\').replace(/[^ -~]/g, (char) => {
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
