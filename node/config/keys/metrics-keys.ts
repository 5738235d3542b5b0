/** ZooKeeper's metricsProvider keys, which configure the Prometheus endpoint. */

import type { MetricsConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { readListenHost } from './zookeeper-keys.ts';

const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
/** Providers that open no port. The metrics are still available through `mntr`. */
const PORTLESS_PROVIDERS = [
  'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider',
  'org.apache.zookeeper.metrics.impl.NullMetricsProvider',
];

const PORTS = { fallback: 7000, min: 1, max: 65_535 };
const KEYS = ['httpHost', 'httpPort', 'exportJvmInfo'].map((name) => `metricsProvider.${name}`);

/** Undefined when there is no endpoint. */
export function readMetrics(settings: Settings): MetricsConfig | undefined {
  const key = 'metricsProvider.className';
  const provider = settings.text(key);
  if (provider !== PROMETHEUS) {
    if (provider !== undefined && !PORTLESS_PROVIDERS.includes(provider)) {
      settings.problem(key, `must be ${PROMETHEUS}, or not set`);
    }
    for (const name of KEYS) {
      if (settings.get(name) === undefined) continue;
      settings.warn(name, `has no effect without ${key}=${PROMETHEUS}`);
    }
    return undefined;
  }
  const hostKey = 'metricsProvider.httpHost';
  const host = settings.text(hostKey) === '' ? undefined : readListenHost(settings, hostKey);
  return {
    host: host ?? '0.0.0.0',
    port: settings.integer('metricsProvider.httpPort', PORTS, 'a port'),
    hasProcessMetrics: settings.flag('metricsProvider.exportJvmInfo', true),
  };
}
