/** ZooKeeper's metricsProvider keys, which configure the Prometheus endpoint. */

import type { MetricsConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { METRICS_HTTPS_KEY, readMetricsHttps } from './https-keys.ts';
import type { TlsConfig } from './tls-keys.ts';
import { readListenHost } from './zookeeper-keys.ts';

const PROMETHEUS = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
/** Providers that open no port. The metrics are still available through `mntr`. */
const PORTLESS_PROVIDERS = [
  'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider',
  'org.apache.zookeeper.metrics.impl.NullMetricsProvider',
];

const PORTS = { fallback: 7000, min: 1, max: 65_535 };
const KEYS = ['httpHost', 'httpPort', 'httpsPort', 'exportJvmInfo'].map(
  (name) => `metricsProvider.${name}`,
);

/** Undefined when there is no endpoint. */
export function readMetrics(settings: Settings, tls: TlsConfig): MetricsConfig | undefined {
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
  const portKey = 'metricsProvider.httpPort';
  const isUnset = (key: string): boolean => (settings.text(key) ?? '-1') === '-1';
  // As in ZooKeeper 3.10, a secure port replaces the default plain one.
  const isSecureOnly = isUnset(portKey) && !isUnset(METRICS_HTTPS_KEY);
  const port = isSecureOnly ? undefined : settings.integer(portKey, PORTS, 'a port');
  const https = readMetricsHttps(settings, port, tls);
  return {
    host: host ?? '0.0.0.0',
    port,
    ...(https === undefined ? {} : { https }),
    hasProcessMetrics: settings.flag('metricsProvider.exportJvmInfo', true),
  };
}
