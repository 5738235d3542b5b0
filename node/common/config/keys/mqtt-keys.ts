/** The configuration of the MQTT bridge, and the rules that involve several of its keys. */

import { isInSubtree } from '../../../core/tree/path.ts';
import type { MqttConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { findUrlMistake } from './key-formats.ts';
import { isValidBaseTopic } from './mqtt-base.ts';
import { readMqttTls } from './mqtt-tls-keys.ts';
import { readMqttWrites } from './mqtt-write-keys.ts';
import type { PicketValues } from './picket-keys.ts';

const ZNODE_TOPIC_LEVELS = ['state', 'event', 'value', 'set', 'request', 'response'];

/** Undefined when no broker is configured. */
export function readMqtt(settings: Settings, keys: PicketValues): MqttConfig | undefined {
  const url = keys['picket.mqtt.url'];
  const tls = readMqttTls(settings, url);
  if (url === undefined) return undefined;
  // Only a warning, because the server works without its broker.
  const mistake = URL.canParse(url) ? findUrlMistake(url) : undefined;
  if (mistake !== undefined) settings.warnIgnored('picket.mqtt.url', mistake);
  const passwordFile = keys['picket.mqtt.passwordFile'];
  const username = keys['picket.mqtt.username'];
  if (passwordFile !== undefined && username === undefined) {
    settings.problemWithTarget('picket.mqtt.passwordFile', 'requires picket.mqtt.username');
  }
  const replayKey = 'picket.mqtt.replayBytesMax';
  return {
    url,
    topic: keys['picket.mqtt.topic'],
    username,
    passwordFile,
    ...readMqttWrites(settings, keys),
    ...(keys['picket.mqtt.public'] && { isPublic: true }),
    ...(keys['picket.mqtt.publish'] === 'all' && { publishesAll: true }),
    ...readSelection(settings, keys),
    ...(keys['picket.mqtt.values'] && { publishesValues: true }),
    ...(keys['picket.mqtt.locks'] && { publishesLocks: true }),
    ...(keys['picket.mqtt.catchUp'] && { servesCatchUp: true }),
    ...(keys['picket.mqtt.fastFailover'] && { hasFastFailover: true }),
    ...(settings.get(replayKey) && { replayBytesMax: keys[replayKey] }),
    ...(tls && { tls }),
    ...(keys['picket.mqtt.homeAssistant'] && { homeAssistantPrefix: readPrefix(settings, keys) }),
  };
}

function readSelection(
  settings: Settings,
  keys: PicketValues,
): Pick<MqttConfig, 'include' | 'exclude'> {
  const key = 'picket.mqtt.include';
  const [include, exclude] = [keys[key], keys['picket.mqtt.exclude']];
  for (const path of include) {
    if (isInSubtree(path, '/zookeeper')) settings.warn(key, `${path} is never published`);
    else if (exclude.some((root) => isInSubtree(path, root))) {
      settings.warn(key, `${path} is not published, because picket.mqtt.exclude takes precedence`);
    }
  }
  return { ...(include.length > 0 && { include }), ...(exclude.length > 0 && { exclude }) };
}

function readPrefix(settings: Settings, keys: PicketValues): string {
  const key = 'picket.mqtt.homeAssistantPrefix';
  const [prefix, base] = [keys[key], keys['picket.mqtt.topic']];
  const overlaps =
    prefix === base || ZNODE_TOPIC_LEVELS.some((it) => `${prefix}/`.startsWith(`${base}/${it}/`));
  if (overlaps && isValidBaseTopic(prefix)) {
    // Home Assistant would mistake znode topics for device announcements, or the bridge would
    // mistake those announcements for requests.
    settings.problemWithoutValue(
      key,
      `is ${prefix}, which overlaps the znode topics under ${base}; choose another prefix`,
    );
  }
  return prefix;
}
