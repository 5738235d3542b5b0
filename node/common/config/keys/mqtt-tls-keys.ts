/** The TLS settings for MQTT: the broker's CA, and this server's client certificate. */
import type { Settings } from '../settings.ts';
import type { PicketValues } from './picket-keys.ts';
import { readTls, type TlsConfig } from './tls-keys.ts';

export const CA_FILE_KEY = 'picket.mqtt.caFile';

const MQTT_TLS_KEYS: readonly string[] = [
  CA_FILE_KEY,
  'picket.mqtt.enabledProtocols',
  'picket.mqtt.ciphersuites',
  'picket.mqtt.keyStore.location',
  'picket.mqtt.keyStore.password',
  'picket.mqtt.keyStore.passwordPath',
  'picket.mqtt.keyStore.type',
] satisfies (keyof PicketValues)[];

export function isTlsBroker(url: string): boolean {
  return /^(mqtts|wss):/i.test(url);
}

/** `url` is picket.mqtt.url. Undefined if none of the keys is set. */
export function readMqttTls(settings: Settings, url: string | undefined): TlsConfig | undefined {
  const keys = MQTT_TLS_KEYS.filter((key) => settings.text(key));
  for (const key of keys) {
    if (url === undefined) settings.warn(key, 'has no effect without picket.mqtt.url');
    else if (!isTlsBroker(url)) {
      settings.problemWithTarget(key, 'requires TLS; use mqtts: or wss: in picket.mqtt.url');
    } else if (key.includes('.keyStore.') && !keys.includes('picket.mqtt.keyStore.location')) {
      settings.warn(key, 'has no effect without picket.mqtt.keyStore.location');
    }
  }
  if (keys.length === 0) return undefined;
  const tls = buildMqttTls((key) => settings.text(key));
  for (const { key, message } of tls.problems) settings.problem(key, message);
  return tls;
}

/** `text` returns the value of one of `MQTT_TLS_KEYS`. */
export function buildMqttTls(text: (key: string) => string | undefined): TlsConfig {
  const lookUp = (key: string): string | undefined => {
    if (key === 'picket.mqtt.trustStore.location') return text(CA_FILE_KEY);
    return MQTT_TLS_KEYS.includes(key) ? text(key) : undefined;
  };
  return readTls({ text: lookUp }, 'picket.mqtt.');
}
