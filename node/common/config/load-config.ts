/**
 * Loads a zoo.cfg and the files that it references into a PeerConfig. ZooKeeper's documented
 * samples work unchanged, and a missing value with a sensible default causes only a warning. No key
 * is ignored silently, and one error lists all problems.
 */

import path from 'node:path';
import { parseRole, withFirstAddress } from '../../core/zab/membership/server-line.ts';
import { availableMemory } from './available-memory.ts';
import { ConfigError, WHOLE_FILE_KEY } from './config-error.ts';
import { readDirectories } from './directories.ts';
import { readAccess } from './keys/access-keys.ts';
import { readDomains } from './keys/domain-keys.ts';
import { readFaults } from './keys/fault-keys.ts';
import { checkHostPort } from './keys/host-keys.ts';
import { readHttp } from './keys/http-keys.ts';
import { checkSaslUsers } from './keys/login-keys.ts';
import { readMetrics } from './keys/metrics-keys.ts';
import { readMqtt } from './keys/mqtt-keys.ts';
import { checkMqttWrites } from './keys/mqtt-write-keys.ts';
import { checkQuorumJaas, readPeerSecurity } from './keys/peer-security-keys.ts';
import { checkMemoryLimits, readHeartbeats, readPicketKeys } from './keys/picket-values.ts';
import { readPower } from './keys/power-keys.ts';
import { checkJaasFile, readSasl } from './keys/sasl-keys.ts';
import { readSecurePort } from './keys/secure-port-keys.ts';
import { checkSelfCare, readVoters } from './keys/self-care-keys.ts';
import { readThrottles } from './keys/throttle-keys.ts';
import { readTlsKeys } from './keys/tls-keys.ts';
import { reportUnusedKeys } from './keys/unused-keys.ts';
import {
  readClientLimits,
  readClientListener,
  readContainers,
  readDataRules,
  readElection,
  readLocalSessions,
  readReadOnlyMode,
  readTimeouts,
} from './keys/zookeeper-keys.ts';
import {
  checkHosts,
  isMembershipKey,
  type ParsedMembership,
  readMembership,
} from './membership.ts';
import { type Machine, type OwnSid, readOwnSid } from './my-id.ts';
import { Password } from './password.ts';
import type { PeerConfig, ServerSpec } from './peer-config.ts';
import { checkSecrets } from './secret-checks.ts';
import { Findings, Settings } from './settings.ts';
import {
  decodeFile,
  findWithExtension,
  type ReadText,
  readBytesIfExists,
  readFileBytes,
  TextFileError,
} from './text-file.ts';
import { checkUnits } from './units.ts';

export interface LoadOptions extends Partial<Machine> {
  readonly file: string;
}

export interface LoadedConfig {
  readonly config: PeerConfig;
  readonly warnings: readonly string[];
  /** One line that lists the ZooKeeper keys that do not apply to Picket, if the file has any. */
  readonly note: string | undefined;
}

/** The result of a best-effort read, in which defaults replace invalid values. */
export interface ConfigReadResult extends Omit<LoadedConfig, 'warnings'> {
  readonly ownSid: OwnSid;
  readonly findings: Findings;
  /** Lets the caller report further problems and warnings with the line number of their key. */
  readonly settings: Settings;
}

/** Reads and validates a file. Throws ConfigError if it is invalid or unreadable. */
export function loadConfigFile(
  file: string,
  options: Omit<LoadOptions, 'file'> = {},
): LoadedConfig {
  return loadConfig(readConfigText(file, options.readText), { ...options, file });
}

/** Throws ConfigError. */
export function readConfigText(file: string, readText?: ReadText): string {
  try {
    return decodeFile(file, readRequired(file, readText));
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    const isMissing = error.code === 'ENOENT' && findWithExtension(file) === undefined;
    const message = isMissing ? 'cannot be read; specify an existing zoo.cfg' : error.reason;
    throw new ConfigError([
      { file, line: undefined, key: WHOLE_FILE_KEY, value: undefined, message },
    ]);
  }
}

/** Throws a ConfigError that lists all problems. */
export function loadConfig(text: string, options: LoadOptions): LoadedConfig {
  const { config, findings, note } = readConfig(text, options);
  const { problems, warnings } = findings;
  if (problems.length > 0) throw new ConfigError(problems, warnings);
  return { config, warnings, note };
}

export function readConfig(text: string, options: LoadOptions): ConfigReadResult {
  const { readText } = options;
  const findings = new Findings();
  const settings = new Settings(options.file, text, findings);
  const memoryBytes = availableMemory();
  const keys = readPicketKeys(settings, memoryBytes);
  const { dataDir, dataLogDir } = readDirectories(settings, keys['picket.trial']);
  const standaloneEnabled = settings.boolean('standaloneEnabled', true);
  const reconfigEnabled = settings.flag('reconfigEnabled', false);
  const membership = {
    ...readEnsemble(settings, findings, standaloneEnabled, readText),
    isReconfigEnabled: reconfigEnabled,
  };
  const { groups, weights, configVersion, isReplicated } = membership;
  const multiAddressEnabled = settings.flag('multiAddress.enabled', false);
  // Keep only the first address of each line, unless both settings are on: ZooKeeper servers and
  // clients without multiAddress.enabled fail on a line with several addresses.
  const servers =
    reconfigEnabled && multiAddressEnabled
      ? membership.servers
      : membership.servers.map(withFirstAddress);
  const machine = { readText: readBytesIfExists, ...options };
  const ownSid = readOwnSid(settings, membership, dataDir, machine);
  const sid = typeof ownSid === 'number' ? ownSid : 1;
  const mqtt = readMqtt(settings, keys);
  const self = servers.find((server) => server.sid === ownSid);
  const isOwnLineUnknown = self === undefined && mayHoldOwnSettings(membership);
  const voters = readVoters(keys);
  const clientListener = readClientListener(settings, self, isOwnLineUnknown);
  const tls = {
    client: readTlsKeys(settings, 'ssl.'),
    quorum: readTlsKeys(settings, 'ssl.quorum.'),
  };
  const config: PeerConfig = {
    file: options.file,
    fileText: new Password(text),
    keys,
    dynamicConfigFile: settings.text('dynamicConfigFile'),
    mode: isReplicated ? 'replicated' : 'standalone',
    sid,
    isObserver: readIsObserver(settings, self, isOwnLineUnknown),
    servers,
    groups,
    weights,
    configVersion,
    domains: readDomains(settings, membership, voters.max > 0, {
      installation: installationOf(text),
    }),
    preferredDomain: keys['picket.leader.prefer'],
    reconfigEnabled,
    multiAddressEnabled,
    standaloneEnabled,
    voters,
    repair: { isEnabled: keys['picket.repair'], scrubIntervalMs: keys['picket.scrub.intervalMs'] },
    dataDir,
    dataLogDir,
    journal: {
      segmentBytes: keys['picket.journal.segmentBytes'],
      isPacked: keys['picket.journal.packing'],
      flushIntervalMs: keys['picket.journal.flushIntervalMs'],
    },
    mayStartEmpty: settings.flag('db.autocreate', true),
    installation: installationOf(text),
    ...(text.startsWith('# Generated by `picket up`') && { isFromUp: true }),
    hasLeft: servers.length === 0 && /^# Before picket leave: \s*server\./m.test(text),
    memoryBytes,
    treeBytesMax: keys['picket.tree.bytesMax'],
    watchBytesMax: keys['picket.watches.bytesMax'],
    heartbeats: readHeartbeats(settings, keys),
    clusterKeyFile: keys['picket.cluster.keyFile'],
    ...readPeerSecurity(settings, keys, isReplicated),
    secondClusterKeyFile: keys['picket.cluster.secondKeyFile'],
    ...readTimeouts(settings, isReplicated),
    localSessions: readLocalSessions(settings, isReplicated),
    readOnlyMode: readReadOnlyMode(settings, isReplicated),
    electionPauseMs: keys['picket.clients.electionPatienceMs'],
    ...clientListener,
    ...readSecurePort(settings, clientListener.clientPort, self),
    tls,
    ...readClientLimits(settings),
    ...readThrottles(settings),
    ...readElection(settings),
    ...readAccess(settings, installationOf(text), keys['picket.access']),
    sasl: readSasl(settings),
    ...readDataRules(settings),
    hasAuditLog: settings.flag('audit.enable', false),
    containers: readContainers(settings),
    mqtt,
    metrics: readMetrics(settings, tls.client),
    http: readHttp(settings, keys, tls),
    flash: {
      ratedTerabytes: keys['picket.flash.ratedTerabytes'],
      dailyBudgetMb: keys['picket.flash.dailyBudgetMb'],
    },
    supplies: { ups: keys['picket.ups'], mainsLost: keys['picket.mainsLost'] },
    supervisorPort: keys['picket.supervisor.port'],
    power: readPower(settings, { membership, mqtt }),
    faults: readFaults(settings, keys),
    host: {
      agent: keys['picket.host.agent'],
      port: keys['picket.host.port'],
      poweroff: keys['picket.host.poweroff'],
    },
  };
  checkMemoryLimits(settings, keys, memoryBytes);
  checkUnits(settings);
  checkHostPort(settings, config);
  checkMqttWrites(settings, config);
  if (membership.isComplete) checkSelfCare(settings, config);
  const isRemoteCheck = ownSid === 'elsewhere';
  const bindsToOwnHost = isReplicated && !config.quorumListenOnAllIps;
  checkHosts(membership, self?.sid, (it) => isRemoteCheck || (it === ownSid && bindsToOwnHost));
  checkSecrets(settings, config, isRemoteCheck, (it) => Buffer.from(readRequired(it, readText)));
  checkJaasFile(settings, { isRemoteCheck, readText }, [
    (jaas) => checkSaslUsers(settings, config, jaas),
    (jaas) => checkQuorumJaas(config, jaas),
  ]);
  return { config, ownSid, findings, settings, note: reportUnusedKeys(settings) };
}

function installationOf(text: string): PeerConfig['installation'] {
  if (/^# BEGIN picket\.cluster/m.test(text)) return 'ansible';
  return /^# Added by picket (init|join)\b/m.test(text) ? 'init' : 'manual';
}

/** Whether this server's unidentified `server.N` line might set a client port or a role. */
function mayHoldOwnSettings({ servers, isComplete, isReplicated }: ParsedMembership): boolean {
  const hasOwnSettings = (it: ServerSpec): boolean =>
    it.clientPort !== undefined || it.role === 'observer';
  return !isComplete || (isReplicated && servers.some(hasOwnSettings));
}

/** Throws TextFileError. */
function readRequired(file: string, readText: ReadText = readFileBytes): Buffer | string {
  const content = readText(file);
  if (content === undefined) throw new TextFileError(file, 'does not exist', 'ENOENT');
  return content;
}

/** Server lines are either in zoo.cfg or in the dynamicConfigFile, never in both. */
function readEnsemble(
  settings: Settings,
  findings: Findings,
  standaloneEnabled: boolean,
  readText: ReadText | undefined,
): ParsedMembership {
  const file = settings.text('dynamicConfigFile');
  if (file === undefined) return readMembership(settings, standaloneEnabled, 0);
  for (const [key] of settings.entries()) {
    if (isMembershipKey(key)) settings.problem(key, `must be in the dynamic file, ${file}`);
  }
  let dynamic: Settings;
  try {
    dynamic = new Settings(file, decodeFile(file, readRequired(file, readText)), findings);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    settings.problem('dynamicConfigFile', `${error.reason}; it must contain the server lines`);
    return { ...readMembership(new Settings(file, '', findings), true, 0), isComplete: false };
  }
  for (const [key] of dynamic.entries()) {
    if (key === 'version')
      dynamic.problem(key, 'the version belongs in the name of the dynamic file');
    else if (!isMembershipKey(key)) {
      const hint = isMembershipKey(key.toLowerCase()) ? ', with keys in lower case' : '';
      dynamic.problem(key, `a dynamic file may contain only server, group and weight lines${hint}`);
    }
  }
  if (standaloneEnabled && [...dynamic.entries()].length === 0) {
    settings.warn(
      'dynamicConfigFile',
      `${file} is empty, which is valid only for a standalone server`,
    );
  }
  const suffix = path.extname(file).slice(1);
  const version = /^[0-9a-f]{1,13}$/i.test(suffix) ? Number.parseInt(suffix, 16) : 0;
  return readMembership(dynamic, standaloneEnabled, version, settings);
}

/** The role in the server line takes precedence. The older peerType key is checked against it. */
function readIsObserver(
  settings: Settings,
  self: ServerSpec | undefined,
  isOwnLineUnknown: boolean,
): boolean {
  const text = settings.text('peerType');
  const peerType = text === undefined ? undefined : parseRole(text);
  if (text !== undefined && peerType === undefined) {
    settings.problem('peerType', 'must be participant or observer');
  }
  const role = self?.role ?? 'participant';
  if (peerType !== undefined && peerType !== role && !isOwnLineUnknown) {
    settings.warn(
      'peerType',
      `differs from the role in the server line (${role}), which takes precedence`,
    );
  }
  return role === 'observer';
}
