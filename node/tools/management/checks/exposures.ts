/**
 * The security summary of `picket check`: what a configuration exposes to other machines and users.
 * An exposure may be intentional, so it is not reported as an error or a warning, and the Ansible
 * playbooks do not print it.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { authenticatesServers } from '../../../common/config/config-text.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { isOnNetwork } from '../../../common/config/keys/http-keys.ts';
import type { HttpsConfig } from '../../../common/config/keys/https-keys.ts';
import { requireSaslRemedy } from '../../../common/config/keys/login-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import {
  boardCommand,
  playbookCommand,
  type Site,
  settingRemedy,
} from '../../../common/config/remedies.ts';
import { listSecretFiles } from '../../../common/config/secret-checks.ts';
import { CLUSTER_KEY, readSecret, SecretFileError } from '../../../common/config/secret-file.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { keyStoreFiles } from '../../../common/tls/stores/split-store.ts';
import { FOUR_LETTER_WORDS, fourLetterWhitelist } from '../../../server/admin/words/four-letter.ts';
import { isLoopback } from '../../../server/net/names.ts';
import { listTlsConfigs } from './store-findings.ts';

/** One element of `open` in the JSON output. Scripts rely on the codes. */
export interface Exposure {
  readonly code: string;
  readonly text: string;
}

type Exposures = Generator<[code: string, problem: string, remedy: string]>;

/** The four-letter words that show paths, session ids or client addresses. */
const REVEALING_WORDS = ['cons', 'dump', 'stat', 'wchc', 'wchp'];

/** `mode` is that of the running server, whose tree may close it without the key. */
export function listExposures(
  { config, ownSid }: ConfigReadResult,
  mode?: 'open' | 'closed',
): Exposure[] {
  const isClosed = config.logins.access === 'closed' || mode === 'closed';
  const files =
    ownSid === 'elsewhere' ? [] : [...guessableKeys(config), ...readableSecrets(config)];
  const all = [
    ...serverLinks(config),
    ...clientPorts(config, isClosed),
    ...httpPorts(config, isClosed),
  ];
  return [...all, ...bridge(config), ...plugs(config), ...files].map(([code, problem, remedy]) => {
    return { code, text: `${problem}; ${remedy}` };
  });
}

export function exposureLines(exposures: readonly Exposure[]): string[] {
  if (exposures.length === 0) return ['security: nothing is left open to other machines'];
  const help = helpCommand('operate/security#hardening-checklist');
  const heading = `security: not protected yet (see ${help}):`;
  return [heading, ...exposures.map(({ text }) => `  ${text}`)];
}

export function clusterTlsRemedy({ installation }: Site): string {
  return installation === 'ansible'
    ? `set picket_cluster_tls=require in the inventory, and run: ${playbookCommand('secure')}`
    : `raise picket.cluster.tls to require: see ${helpCommand('operate/tls#stages')}`;
}

function* serverLinks(config: PeerConfig): Exposures {
  const { clusterTls, quorumSecurity, servers } = config;
  if (config.secondClusterKeyFile !== undefined) {
    const remedy =
      config.installation === 'ansible'
        ? `finish the rotation: ${playbookCommand('secure')}`
        : `finish the rotation: see ${helpCommand('operate/tls#rotating-the-key')}`;
    yield ['second-key', 'a second cluster key is accepted', remedy];
  }
  const isReachable = config.quorumListenOnAllIps || servers.some(({ host }) => isRemote(host));
  if (config.mode === 'standalone' || !isReachable || clusterTls === 'require') return;
  const remedy = clusterTlsRemedy(config);
  const isEncrypted = quorumSecurity.sslQuorum && !quorumSecurity.portUnification;
  if (!authenticatesServers(config)) {
    yield ['quorum-anonymous', 'anyone can read and change all data on the quorum port', remedy];
  } else if (!isEncrypted) {
    yield ['quorum-plain', 'the quorum port accepts unencrypted connections', remedy];
  }
}

function* clientPorts(config: PeerConfig, isClosed: boolean): Exposures {
  const { clientPort, secureClientPort, tls } = config;
  const isPlainOpen = clientPort !== 0 && isRemote(config.clientPortAddress);
  const isSecureOpen = secureClientPort !== 0 && isRemote(config.secureClientPortAddress);
  if ((isPlainOpen || isSecureOpen) && config.clusterTls !== 'require') {
    const problem = "any client can derive a session's password from its id";
    yield ['session-passwords', problem, clusterTlsRemedy(config)];
  }
  if (isPlainOpen) {
    const problem = `client port ${clientPort} carries data and passwords in clear text`;
    yield ['client-plain', problem, `move the clients to TLS: ${clientTlsGuide(config)}`];
  }
  const { admin, isosPort, isosHttps } = config.http;
  const isHttpOpen = (plainPort: unknown, https: HttpsConfig | undefined): boolean =>
    plainPort !== undefined || (https !== undefined && !needsCertificate(https));
  const isRegistryOpen = isHttpOpen(isosPort, isosHttps) && isRemote(config.clientPortAddress);
  const isWebUiOpen =
    admin !== undefined &&
    isOnNetwork(admin.page) &&
    isRemote(admin.address ?? config.clientPortAddress) &&
    !needsCertificate(admin.https);
  const isClientPortOpen = isPlainOpen || (isSecureOpen && tls.client.clientAuth !== 'need');
  const admitsAnyone = !isClosed && (isClientPortOpen || isRegistryOpen || isWebUiOpen);
  const { requiredSchemes } = config.logins;
  // Requiring `digest` keeps nobody out, because that scheme accepts any user and password.
  if (admitsAnyone && (requiredSchemes.length === 0 || requiredSchemes.includes('digest'))) {
    const problem = 'anyone can use the znodes that no ACL protects';
    yield ['client-anonymous', problem, closingRemedy(config)];
  }
  const whitelist = fourLetterWhitelist(config.fourLetterWhitelist);
  const harmless = [...FOUR_LETTER_WORDS].filter(
    (word) => whitelist.has(word) && !REVEALING_WORDS.includes(word),
  );
  if (!isClosed && isClientPortOpen && REVEALING_WORDS.some((word) => whitelist.has(word))) {
    const problem = 'anyone can list clients or paths with four-letter words, which need no login';
    const setting = `4lw.commands.whitelist=${harmless.join()}`;
    yield ['words-anonymous', problem, `${settingRemedy(config, setting)}`];
  }
  if (config.skipAcl)
    yield ['skip-acl', 'ACLs are not enforced', `${settingRemedy(config, 'skipACL=no')}`];
}

function closingRemedy(config: PeerConfig): string {
  const { requiredSchemes, access } = config.logins;
  if (requiredSchemes.length === 0) {
    const goal = 'to admit only the boards, allowed addresses and users';
    return `${goal}, run on one board: ${boardCommand(config, 'access close')}`;
  }
  const others = requiredSchemes.filter((it) => it !== 'digest').join();
  const setting = `enforce.auth.schemes=${others || 'sasl'}`;
  const mayHaveUsers = !!(config.sasl.jaasFile ?? config.clusterKeyFile) || access !== 'open';
  const remedy = others
    ? settingRemedy(config, setting)
    : requireSaslRemedy(config, mayHaveUsers, setting);
  return `digest accepts any invented login; ${remedy}`;
}

/** TLS needs certificates on the boards and the clients, so no single command turns it on. */
function clientTlsGuide({ installation }: Site): string {
  return installation === 'ansible'
    ? `see ${helpCommand('setups/ansible#client-tls')}`
    : `see ${helpCommand('operate/tls#tls-for-clients')}`;
}

function* httpPorts(config: PeerConfig, isClosed: boolean): Exposures {
  const { http, metrics, clientPortAddress, tls } = config;
  const { admin, isosPort } = http;
  const hasRemoteCommands = admin?.address !== undefined && isRemote(admin.address);
  if (!isClosed && admin !== undefined && hasRemoteCommands && !needsCertificate(admin.https)) {
    const remedy = 'remove admin.serverAddress, or set admin.forceHttps and admin.needClientAuth';
    yield ['admin-anonymous', `anyone can run AdminServer commands on port ${admin.port}`, remedy];
  }
  const hasRemoteWebUi =
    admin !== undefined && isOnNetwork(admin.page) && isRemote(admin.address ?? clientPortAddress);
  if (
    admin !== undefined &&
    (hasRemoteCommands || hasRemoteWebUi) &&
    admin.https?.allowsPlain !== false
  ) {
    const remedy =
      (tls.quorum.keyStore ?? tls.client.keyStore) === undefined
        ? `HTTPS needs a certificate first: ${clientTlsGuide(config)}`
        : settingRemedy(config, 'admin.forceHttps=true').toString();
    yield ['admin-plain', `admin port ${admin.port} accepts plain HTTP`, remedy];
  }
  if (isosPort !== undefined && isRemote(clientPortAddress)) {
    const remedy = 'replace picket.isos.port with picket.isos.securePort';
    yield ['registry-plain', `registry port ${isosPort} accepts plain HTTP`, remedy];
  }
  if (metrics === undefined || !isRemote(metrics.host)) return;
  if (metrics.port !== undefined) {
    const remedy = 'replace metricsProvider.httpPort with metricsProvider.httpsPort';
    yield ['metrics-anonymous', `anyone can read the metrics on port ${metrics.port}`, remedy];
  } else if (metrics.https !== undefined && !needsCertificate(metrics.https)) {
    const remedy = 'remove metricsProvider.ssl.need.client.auth';
    yield [
      'metrics-anonymous',
      `anyone can read the metrics on port ${metrics.https.port}`,
      remedy,
    ];
  }
}

function* bridge({ mqtt }: PeerConfig): Exposures {
  if (mqtt === undefined) return;
  if (isRemotePlainUrl(mqtt.url)) {
    const remedy = 'use mqtts: or wss: in picket.mqtt.url';
    yield ['mqtt-plain', 'the connection to the MQTT broker is not encrypted', remedy];
  }
  // Even a broker on this board may listen to the network.
  const users = "the MQTT broker's users need no Picket login to";
  const history = mqtt.servesCatchUp ? ', and their recent history' : '';
  yield [
    'mqtt-reads',
    `${users} read the published paths and world-readable data${history}`,
    'restrict them at the broker, or narrow picket.mqtt.include',
  ];
  // A broker that accepts the bridge without a login also accepts any other client.
  if (mqtt.writes !== undefined && !mqtt.passwordFile && mqtt.tls?.keyStore === undefined) {
    const problem = 'anyone who can reach the MQTT broker can write to picket.mqtt.writable';
    const remedy = 'require a login at the broker, and set picket.mqtt.passwordFile';
    yield ['mqtt-writes-anonymous', problem, remedy];
  } else if (mqtt.writes !== undefined) {
    yield ['mqtt-writes', `${users} write to picket.mqtt.writable`, 'restrict them at the broker'];
  }
  if (mqtt.publishesAll) {
    yield ['mqtt-all', 'MQTT subscribers see data that ACLs protect', 'remove picket.mqtt.publish'];
  }
}

function* plugs({ power }: PeerConfig): Exposures {
  for (const [sid, line] of power) {
    if (!('access' in line)) continue;
    const { url, topic, passwordFile, tls } = line.access;
    const device = `the ${topic === undefined ? 'plug' : 'broker'} of picket.power.${sid}`;
    if (passwordFile === undefined && tls?.keyStore === undefined) {
      const problem = `anyone who can reach ${device} can switch that board off`;
      yield ['power-anonymous', problem, 'require a password there, and set passwordFile'];
    } else if (isRemotePlainUrl(url)) {
      const remedy = 'use a broker with mqtts:, or a separate network';
      yield ['power-plain', `the connection to ${device} is not encrypted`, remedy];
    }
  }
}

function* guessableKeys({ clusterKeyFile, secondClusterKeyFile }: PeerConfig): Exposures {
  for (const file of [clusterKeyFile, secondClusterKeyFile]) {
    try {
      if (file === undefined || !readSecret(file, CLUSTER_KEY).isGuessable) continue;
      const problem = `anyone who guesses the first line of ${file} can act as a server`;
      yield ['key-guessable', problem, 'rotate to a random key'];
    } catch (error) {
      // An unusable file is already reported as a finding.
      if (!(error instanceof SecretFileError)) throw error;
    }
  }
}

function* readableSecrets(config: PeerConfig): Exposures {
  const keyStores = listTlsConfigs(config).flatMap(({ keyStore }) => keyStore ?? []);
  const hasPassword = keyStores.some((it) => it.password) || config.logins.superPassword;
  const files = new Set([
    ...Array.from(listSecretFiles(config), ([file]) => file),
    ...keyStores.flatMap(({ location, passwordPath }) => [
      keyStoreFiles(location)[0],
      passwordPath,
    ]),
    config.sasl.jaasFile,
    hasPassword ? config.file : undefined,
  ]);
  for (const file of files) {
    if (file === undefined || !isWorldReadable(file)) continue;
    const problem = `every user of this board can read the secret in ${file}`;
    const quoted = shellQuote(file);
    const remedy =
      config.installation !== 'manual' && config.file === CONFIG_DEFAULT
        ? `run: sudo chgrp picket ${quoted} && sudo chmod 640 ${quoted}`
        : `make the server's user its owner, and run: chmod o-r ${quoted}`;
    yield ['file-readable', problem, remedy];
  }
}

export function isWorldReadable(file: string): boolean {
  if (process.platform === 'win32') return false;
  try {
    let name = fs.realpathSync(file);
    if ((fs.statSync(name).mode & fs.constants.S_IROTH) === 0) return false;
    while (name !== path.dirname(name)) {
      name = path.dirname(name);
      if ((fs.statSync(name).mode & fs.constants.S_IXOTH) === 0) return false;
    }
    return true;
  } catch {
    // A missing file is already reported as a finding.
    return false;
  }
}

function needsCertificate(https: HttpsConfig | undefined): boolean {
  return https?.allowsPlain === false && https.tls.clientAuth === 'need';
}

function isRemotePlainUrl(url: string): boolean {
  const { protocol, hostname } = new URL(url);
  return /^(mqtt|ws|http):$/.test(protocol) && isRemote(hostname.replace(/^\[(.*)\]$/, '$1'));
}

/** Undefined stands for all addresses. */
function isRemote(host: string | undefined): boolean {
  return host === undefined || (host !== 'localhost' && !isLoopback(host));
}
