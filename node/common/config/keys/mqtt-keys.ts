/** The keys of the MQTT bridge. */

import { isInSubtree, validatePath } from '../../../core/tree/path.ts';
import type { MqttConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { BASE_RULE, DEFAULT_BASE, isValidBaseTopic, REPLAY_BYTES_DEFAULT } from './mqtt-base.ts';
import { readMqttTls } from './mqtt-tls-keys.ts';
import { readMqttWrites, WRITABLE_KEY } from './mqtt-write-keys.ts';

/** The keys below `picket.mqtt.` that need a broker. `readMqttTls` checks those for TLS. */
const BRIDGE_KEYS = [
  'topic',
  'username',
  'passwordFile',
  'homeAssistant',
  'homeAssistantPrefix',
  'writable',
  'loginFile',
  'writesPerMinute',
  'publish',
  'include',
  'exclude',
  'values',
  'locks',
  'replayBytesMax',
  'catchUp',
  'fastFailover',
];
const REPLAY_BYTES = { fallback: REPLAY_BYTES_DEFAULT, min: 65_536, max: 256 * 1024 * 1024 };
const ZNODE_TOPIC_LEVELS = ['state', 'event', 'value', 'set', 'request', 'response'];
const PROTOCOLS = new Set(['mqtt:', 'mqtts:', 'ws:', 'wss:']);

/** Undefined when no broker is configured. */
export function readMqtt(settings: Settings): MqttConfig | undefined {
  const url = settings.text('picket.mqtt.url');
  const tls = readMqttTls(settings, url);
  if (url === undefined) {
    for (const name of BRIDGE_KEYS) {
      const key = `picket.mqtt.${name}`;
      if (settings.get(key) !== undefined)
        settings.warnIgnored(key, 'has no effect without picket.mqtt.url');
    }
    return undefined;
  }
  checkUrl(settings, url);
  const passwordFile = settings.text('picket.mqtt.passwordFile');
  const username = settings.text('picket.mqtt.username');
  if (passwordFile !== undefined && username === undefined) {
    settings.problemWithTarget('picket.mqtt.passwordFile', 'requires picket.mqtt.username');
  }
  return {
    url,
    topic: readTopic(settings),
    username,
    passwordFile,
    ...readMqttWrites(settings, readSubtrees(settings, WRITABLE_KEY)),
    ...readPublish(settings),
    ...readSelection(settings),
    ...(settings.boolean('picket.mqtt.values', false) && { publishesValues: true }),
    ...(settings.boolean('picket.mqtt.locks', false) && { publishesLocks: true }),
    ...(settings.boolean('picket.mqtt.catchUp', false) && { servesCatchUp: true }),
    ...(settings.boolean('picket.mqtt.fastFailover', false) && { hasFastFailover: true }),
    ...readReplayBytes(settings),
    ...(tls && { tls }),
    ...readHomeAssistant(settings),
  };
}

/** Reads comma-separated znode paths, each the root of a subtree. Empty if the key is not set. */
export function readSubtrees(settings: Settings, key: string): string[] {
  const paths = (settings.text(key) ?? '').split(',').map((it) => it.trim());
  const subtrees = [...new Set(paths)].filter((it) => it !== '');
  for (const path of subtrees) {
    const problem = subtreeProblem(path);
    if (problem === null) continue;
    settings.problem(key, `must be znode paths separated by commas, like /home,/lab; ${problem}`);
    return [];
  }
  return subtrees;
}

function subtreeProblem(path: string): string | null {
  // These are valid znode paths, but probably typos that would silently select nothing.
  if (/\/(\*+|#|\+)(\/|$)/.test(path)) return 'a path covers its subtree, so remove the wildcard';
  if (/[\s;]\//.test(path)) return 'a comma is missing';
  if (/\s#/.test(path)) return 'move the comment to a separate line';
  return validatePath(path, false);
}

function readPublish(settings: Settings): Pick<MqttConfig, 'publishesAll'> {
  const key = 'picket.mqtt.publish';
  const text = settings.text(key) ?? 'public';
  if (text === 'all') return { publishesAll: true };
  if (text !== 'public') {
    settings.problem(key, 'must be public (only data that world:anyone may read) or all');
  }
  return {};
}

function readSelection(settings: Settings): Pick<MqttConfig, 'include' | 'exclude'> {
  const key = 'picket.mqtt.include';
  const include = readSubtrees(settings, key);
  const exclude = readSubtrees(settings, 'picket.mqtt.exclude');
  for (const path of include) {
    if (isInSubtree(path, '/zookeeper')) settings.warn(key, `${path} is never published`);
    else if (exclude.some((root) => isInSubtree(path, root))) {
      settings.warn(key, `${path} is not published, because picket.mqtt.exclude takes precedence`);
    }
  }
  return { ...(include.length > 0 && { include }), ...(exclude.length > 0 && { exclude }) };
}

function readReplayBytes(settings: Settings): Pick<MqttConfig, 'replayBytesMax'> {
  const key = 'picket.mqtt.replayBytesMax';
  if (settings.text(key) === undefined) return {};
  return { replayBytesMax: settings.integer(key, REPLAY_BYTES, 'bytes') };
}

function readHomeAssistant(settings: Settings): Pick<MqttConfig, 'homeAssistantPrefix'> {
  const key = 'picket.mqtt.homeAssistantPrefix';
  if (!settings.boolean('picket.mqtt.homeAssistant', false)) {
    if (settings.get(key) !== undefined)
      settings.warnIgnored(key, 'has no effect without picket.mqtt.homeAssistant=true');
    return {};
  }
  const prefix = settings.text(key) ?? 'homeassistant';
  const base = settings.text('picket.mqtt.topic') ?? DEFAULT_BASE;
  if (!isValidBaseTopic(prefix)) {
    settings.problem(key, BASE_RULE.replace(/like .*/, 'like homeassistant'));
  } else if (
    prefix === base ||
    ZNODE_TOPIC_LEVELS.some((it) => `${prefix}/`.startsWith(`${base}/${it}/`))
  ) {
    // Home Assistant would mistake znode topics for device announcements, or the bridge would
    // mistake those announcements for requests.
    settings.problemWithoutValue(
      key,
      `is ${prefix}, which overlaps the znode topics under ${base}; choose another prefix`,
    );
  }
  return { homeAssistantPrefix: prefix };
}

function checkUrl(settings: Settings, text: string): void {
  const key = 'picket.mqtt.url';
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isValid = url !== undefined && PROTOCOLS.has(url.protocol) && url.hostname !== '';
  // Check invalid URLs for credentials too, because `settings.problem` would print the password.
  if (isValid ? url.username !== '' || url.password !== '' : text.includes('@')) {
    settings.problemWithoutValue(
      key,
      'must not contain credentials; use picket.mqtt.username and picket.mqtt.passwordFile',
    );
  } else if (!isValid) {
    settings.problem(key, 'must be a broker URL like mqtt://127.0.0.1:1883 (or mqtts:, ws:, wss:)');
  }
}

function readTopic(settings: Settings): string {
  const key = 'picket.mqtt.topic';
  const topic = settings.text(key) ?? DEFAULT_BASE;
  if (!isValidBaseTopic(topic)) settings.problem(key, BASE_RULE);
  return topic;
}
