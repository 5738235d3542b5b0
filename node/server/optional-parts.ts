/** Optional components, loaded on demand: the MQTT bridge and the Prometheus port. */

import type { PrometheusPort } from '../admin/prometheus.ts';
import type { ServerView } from '../admin/view/view-types.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import { MQTT_PASSWORD, readSecret } from '../config/secret-file.ts';
import type { Log } from '../core/log-sink.ts';
import type { MqttBridge } from '../mqtt/bridge.ts';
import { treeSource } from '../mqtt/peer-bridge.ts';

export async function newBridge(
  config: PeerConfig,
  log: Log,
  tree: Parameters<typeof treeSource>[0],
): Promise<MqttBridge | null> {
  const { mqtt } = config;
  if (mqtt === undefined) return null;
  // A server without a bridge does not load the MQTT client.
  const { MqttBridge } = await import('../mqtt/bridge.ts');
  const password =
    mqtt.passwordFile === undefined ? undefined : readSecret(mqtt.passwordFile, MQTT_PASSWORD);
  return new MqttBridge({
    url: mqtt.url,
    base: mqtt.topic,
    username: mqtt.username,
    password: password?.text,
    verbatimPassword: password?.verbatim,
    publishesAll: mqtt.publishesAll ?? config.skipAcl,
    sid: config.sid,
    log,
    source: treeSource(tree),
  });
}

export async function newMetricsPort(
  { metrics }: PeerConfig,
  log: Log,
  view: () => ServerView,
  onFailed: (error: Error) => void,
): Promise<PrometheusPort | null> {
  if (metrics === undefined) return null;
  // A server without a metrics port does not load the Prometheus client.
  const { PrometheusPort } = await import('../admin/prometheus.ts');
  return new PrometheusPort({ ...metrics, view, log, onFailed });
}
