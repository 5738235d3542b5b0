/** Reads Curator's `ServiceInstance` JSON, which Spring Cloud ZooKeeper also uses. */
import { isIPv6 } from 'node:net';
import { fieldsOf, isObject, type JsonObject } from './json.ts';

/** The only payload class that Spring accepts. */
export const SPRING_PAYLOAD = 'org.springframework.cloud.zookeeper.discovery.ZookeeperInstance';

/** False if Curator or Spring has taken the instance out of service. */
export function isInstanceUp({ enabled, payload }: JsonObject): boolean {
  const { metadata } = fieldsOf(payload);
  const { instance_status: status } = fieldsOf(metadata);
  return enabled !== false && /^(up)?$/i.test(toText(status));
}

/**
 * Like Curator's `buildUriSpec`. Falls back to address and port if there is no `uriSpec`. Stops
 * expanding once the URL is longer than `lengthMax`.
 */
export function instanceUrl(fields: JsonObject, lengthMax: number): string {
  const { name, id, address, port, sslPort = null, uriSpec } = fields;
  const { registrationTimeUTC, serviceType } = fields;
  const scheme = sslPort === null ? 'http' : 'https';
  const host = isIPv6(toText(address)) ? `[${address}]` : toText(address);
  const { parts } = fieldsOf(uriSpec);
  if (!Array.isArray(parts)) {
    return `${scheme}://${host}:${toText(sslPort ?? port)}`.replace(/:$/, '');
  }
  const variables = new Map<unknown, unknown>([
    ...Object.entries({ scheme, name, id, port, address: host, '[': '{', ']': '}' }),
    ['ssl-port', sslPort],
    ['registration-time-utc', registrationTimeUTC],
    ['service-type', toText(serviceType).toLowerCase()],
  ]);
  let url = '';
  for (const { value, variable } of parts.filter(isObject)) {
    url += toText(variable === true ? variables.get(value) : value);
    if (url.length > lengthMax) break;
  }
  return url;
}

function toText(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
