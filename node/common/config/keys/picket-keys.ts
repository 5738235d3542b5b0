/**
 * The definition of every `picket.*` key. A row makes its key known, has its value validated when
 * zoo.cfg is loaded, and puts that value into `PeerConfig.keys`. Rules that involve several keys
 * are in the other files of this folder, and in the judge of `picket check`.
 */

import { CLUSTER_TLS_STAGES } from '../../../core/boards/cluster-tls.ts';
import { LIMITS } from '../../../core/limits.ts';
import { bufferBytes, defaultTreeBytes } from '../../../core/memory-budget.ts';
import { MISSED_HEARTBEATS_MAX } from '../../../core/zab/heartbeats.ts';
import { ACTIONS, POLICY_MODES } from '../../signals/fault-rules.ts';
import { maxActionOf, LIMITS as SIGNAL_LIMITS } from '../../signals/fault-table.ts';
import { type FaultAction, SIGNALS, type SignalName } from '../../signals/signal.ts';
import * as format from './key-formats.ts';
import type { KeyRow, Trait } from './key-types.ts';
import {
  boolean,
  choice,
  decimal,
  file,
  integer,
  parsed,
  password,
  port,
  text,
} from './key-types.ts';
import { DEFAULT_BASE, REPLAY_BYTES_DEFAULT } from './mqtt-base.ts';

export const SEGMENT_BYTES_DEFAULT = 4_194_304;

/** `new` closes only an ensemble that this server founds, and records that in the tree. */
export const ACCESS_MODES = ['open', 'closed', 'new'] as const;
export type AccessMode = (typeof ACCESS_MODES)[number];

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;
const UP_TO_A_MINUTE = { min: 0, max: 60_000, unit: 'milliseconds' } as const;
const ANY_BYTES = { max: Number.MAX_SAFE_INTEGER, unit: 'bytes' } as const;
const NONE: readonly string[] = [];
const CLUSTER_KEY_FILE: Trait[] = ['clusterKeyFile', 'linkProtection', 'local', 'risky'];
const SECRET_FILE: Trait[] = ['secretFile', 'access'];
const LOCAL = { traits: ['local'] } as const;
const BRIDGE = { needs: 'picket.mqtt.url' };

export const PICKET_KEYS = {
  // Storage
  'picket.trial': boolean(false, LOCAL),
  // The default is also the most that fits twice, as it must while the leader's tree is copied.
  'picket.tree.bytesMax': integer(defaultTreeBytes, { ...ANY_BYTES, min: MIB }),
  'picket.repair': boolean(false, { traits: ['compared', 'tunable'] }),
  'picket.scrub.intervalMs': integer(DAY_MS, {
    min: 0,
    positiveMin: 1000,
    // Timers overflow at 24 days.
    max: 21 * DAY_MS,
    unit: 'milliseconds',
    zero: 'for no scrubbing',
  }),
  'picket.history.days': integer(31, { min: 0, max: 366, unit: 'days' }),
  'picket.journal.segmentBytes': integer(SEGMENT_BYTES_DEFAULT, {
    min: 65_536,
    // Recovery holds entire segments in memory, and must fit on a 1 GB board.
    max: 64 * MIB,
    unit: 'bytes',
    block: 4096,
    traits: ['local'],
  }),
  'picket.journal.packing': boolean(false, { traits: ['local', 'risky'] }),
  'picket.journal.flushIntervalMs': integer(0, { ...UP_TO_A_MINUTE, max: 1000, traits: ['local'] }),
  'picket.flash.ratedTerabytes': decimal(undefined, { min: 0.001, max: 1e6, unit: 'TB', ...LOCAL }),
  'picket.flash.dailyBudgetMb': decimal(undefined, { min: 0, max: 1e6, unit: 'MB', ...LOCAL }),

  // Clients
  'picket.clients.electionPatienceMs': integer(3000, {
    ...UP_TO_A_MINUTE,
    workingMin: 100,
    zero: 'to close connections immediately',
  }),
  'picket.watches.bytesMax': integer((memory) => bufferBytes(LIMITS.watchBytesMax, memory), {
    ...ANY_BYTES,
    min: 65_536,
  }),
  'picket.access': choice('open', ACCESS_MODES, { traits: ['compared'] }),
  'picket.access.founding': parsed(undefined, format.parseNetworks, { traits: ['access'] }),
  'picket.access.ownAddresses': boolean(true, LOCAL),
  'picket.sasl.jaasFile': file({ traits: ['perServer', 'access'] }),

  // Ensemble
  'picket.voters': choice('off', ['3', '5', 'off'], { traits: ['compared', 'tunable', 'risky'] }),
  'picket.voters.eligible': boolean(true, LOCAL),
  'picket.voters.delayMs': integer(60_000, { min: 1000, max: DAY_MS, unit: 'milliseconds' }),
  'picket.leader.prefer': parsed(undefined, format.parseOneDomain, {
    traits: ['compared', 'shown', 'risky'],
  }),
  'picket.heartbeat.limitMs': integer(600, { ...UP_TO_A_MINUTE, min: 1, workingMin: 100 }),
  'picket.heartbeat.intervalMs': integer(defaultHeartbeatMs, {
    ...UP_TO_A_MINUTE,
    workingMin: 10,
    zero: 'for none',
  }),
  'picket.leader.stallLimitMs': integer(2000, {
    ...UP_TO_A_MINUTE,
    workingMin: 100,
    zero: 'for no limit',
  }),
  'picket.cluster.tls': choice('off', CLUSTER_TLS_STAGES, {
    traits: ['compared', 'linkProtection', 'tunable'],
  }),
  'picket.cluster.keyFile': file({ traits: CLUSTER_KEY_FILE }),
  'picket.cluster.secondKeyFile': file({ traits: CLUSTER_KEY_FILE }),

  // Hardware
  'picket.fault.policy': choice('auto', POLICY_MODES, { traits: ['local', 'tunable'] }),
  ...faultRows(),
  'picket.ups': parsed(undefined, format.parseUps, LOCAL),
  'picket.mainsLost': parsed(undefined, format.parseGpioLine, LOCAL),
  'picket.supervisor.port': parsed(undefined, format.parseSerialPort, {
    traits: ['path', 'local', 'defaultOnly', 'perServer', 'risky'],
  }),
  'picket.host.agent': choice('always', ['always', 'auto'], { traits: ['defaultOnly'] }),
  'picket.host.port': port(4888, { traits: ['compared'] }),
  // No default with picket.trial, which `picket up` sets: never power off a user's workstation.
  'picket.host.poweroff': parsed(
    (_, values) => (values['picket.trial'] ? NONE : ['systemctl', 'poweroff']),
    format.parseCommand,
    LOCAL,
  ),

  // HTTP
  'picket.page': choice('local', ['off', 'local', 'read', 'write'], { isCaseSensitive: true }),
  'picket.http.admittedProxies': parsed(NONE, format.parseAddresses, { traits: ['access'] }),
  'picket.http.names': parsed(NONE, format.parseHostNames, { traits: ['freeText'] }),
  'picket.isos.port': port(0),
  'picket.isos.securePort': port(0),

  // MQTT
  'picket.mqtt.url': parsed(undefined, format.parseBrokerUrl, { traits: ['risky'] }),
  'picket.mqtt.topic': parsed(DEFAULT_BASE, format.topicParser(), {
    ...BRIDGE,
    traits: ['freeText', 'access'],
  }),
  'picket.mqtt.username': text({ ...BRIDGE, traits: ['freeText', 'access'] }),
  'picket.mqtt.passwordFile': file({ ...BRIDGE, traits: [...SECRET_FILE, 'freeText', 'risky'] }),
  'picket.mqtt.public': boolean(false, { ...BRIDGE, traits: ['access'] }),
  'picket.mqtt.publish': choice('public', ['public', 'all'], {
    ...BRIDGE,
    isCaseSensitive: true,
    explain: () => 'must be public (only data that world:anyone may read) or all',
    traits: ['access'],
  }),
  'picket.mqtt.include': parsed(NONE, format.parseSubtrees, { ...BRIDGE, traits: ['access'] }),
  'picket.mqtt.exclude': parsed(NONE, format.parseSubtrees, { ...BRIDGE, traits: ['access'] }),
  'picket.mqtt.values': boolean(false, { ...BRIDGE, traits: ['compared'] }),
  'picket.mqtt.locks': boolean(false, { ...BRIDGE, traits: ['compared'] }),
  'picket.mqtt.catchUp': boolean(false, { ...BRIDGE, traits: ['compared'] }),
  'picket.mqtt.fastFailover': boolean(false, { ...BRIDGE, traits: ['compared'] }),
  'picket.mqtt.replayBytesMax': integer(REPLAY_BYTES_DEFAULT, {
    ...BRIDGE,
    min: 65_536,
    max: 256 * MIB,
    unit: 'bytes',
  }),
  'picket.mqtt.writable': parsed(NONE, format.parseSubtrees, { ...BRIDGE, traits: ['access'] }),
  'picket.mqtt.loginFile': file({ needs: 'picket.mqtt.writable', traits: SECRET_FILE }),
  // At one 4 KiB block per write, the default rate adds at most 708 MB to the journal per day.
  'picket.mqtt.writesPerMinute': integer(120, { needs: 'picket.mqtt.writable', min: 1, max: 1e6 }),
  'picket.mqtt.homeAssistant': boolean(false, { ...BRIDGE, traits: ['compared'] }),
  'picket.mqtt.homeAssistantPrefix': parsed('homeassistant', format.topicParser('homeassistant'), {
    needs: 'picket.mqtt.homeAssistant',
    traits: ['freeText'],
  }),

  // TLS for MQTT. `mqtt-tls-keys.ts` validates these together, like ZooKeeper's `ssl.*` keys.
  'picket.mqtt.caFile': file(),
  'picket.mqtt.enabledProtocols': text(),
  'picket.mqtt.ciphersuites': text(),
  'picket.mqtt.keyStore.location': text({ traits: ['file', 'defaultOnly', 'perServer'] }),
  'picket.mqtt.keyStore.type': text({ traits: ['defaultOnly'] }),
  'picket.mqtt.keyStore.password': password({ traits: ['defaultOnly'] }),
  'picket.mqtt.keyStore.passwordPath': text({
    traits: [...SECRET_FILE, 'file', 'defaultOnly', 'freeText'],
  }),
};

/**
 * The keys that end in a server id, by prefix. They refer to the `server.N` lines, so
 * `domain-keys.ts` and `power-keys.ts` read them.
 */
export const SERVER_KEYS: Readonly<Record<string, readonly Trait[]>> = {
  'picket.domain.': ['reloaded', 'local', 'risky'],
  'picket.power.': ['reloaded', 'local'],
};

export const KEY_ROWS: ReadonlyMap<string, KeyRow> = new Map(Object.entries(PICKET_KEYS));

type ValueOf<Row> = Row extends KeyRow<infer T> ? T : undefined;

/** The value of each key, or its default. */
export type PicketValues = {
  readonly [Key in keyof typeof PICKET_KEYS]: ValueOf<(typeof PICKET_KEYS)[Key]>;
};

/** Heartbeats are most of an idle server's work, so send no more than the timeout needs. */
function defaultHeartbeatMs(_: number, values: Readonly<Record<string, unknown>>): number {
  const limitMs = Number(values['picket.heartbeat.limitMs']);
  return Math.max(100, Math.min(150, Math.floor(limitMs / MISSED_HEARTBEATS_MAX)));
}

/**
 * `picket.fault.SIGNAL` caps the action that a signal can trigger, at most at the one in
 * `fault-table.ts`. `picket.fault.SIGNAL.limit` exists for the signals that have a threshold.
 */
function faultRows() {
  const actions = {} as Record<
    `picket.fault.${SignalName}`,
    KeyRow<FaultAction | 'off' | undefined>
  >;
  const limits: Partial<Record<`picket.fault.${SignalName}.limit`, KeyRow<number>>> = {};
  const traits: Trait[] = ['tunable'];
  const explain = (message: string, word: string): string =>
    ACTIONS.some((it) => it === word)
      ? `${message}: this signal cannot trigger a stronger action`
      : message;
  for (const signal of SIGNALS) {
    const allowed = ACTIONS.slice(0, ACTIONS.indexOf(maxActionOf(signal)) + 1);
    actions[`picket.fault.${signal}`] = choice(undefined, ['off', ...allowed], { traits, explain });
    const { range, limit, unit } = SIGNAL_LIMITS[signal];
    if (range === null) continue;
    const [min, max] = range;
    limits[`picket.fault.${signal}.limit`] = decimal(limit, { min, max, unit, traits });
  }
  return { ...actions, ...limits };
}
