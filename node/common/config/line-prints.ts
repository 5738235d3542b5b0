/**
 * Fingerprints of the lines of a zoo.cfg, with which `picket config` and `picket check` compare a
 * file with what running servers have read. `brds` reports them to any caller, so they are keyed
 * like those of private-settings.ts.
 */
import { SET, type SharedSettings } from './config-text.ts';
import { hasTrait, isCompared } from './keys/key-traits.ts';
import type { PeerConfig } from './peer-config.ts';
import { fingerprint } from './private-settings.ts';
import {
  CLUSTER_KEY,
  MQTT_PASSWORD,
  readSecret,
  type Secret,
  type SecretFile,
  SecretFileError,
} from './secret-file.ts';
import { Findings, Settings } from './settings.ts';

/** Without a key to conceal them, only numbers and switches are shown, and other values as SET. */
export function linePrints(config: PeerConfig): SharedSettings {
  const key = readRandomKey(config.clusterKeyFile);
  const print = (name: string, value: string): string => {
    if (key === undefined)
      return /^(-?\d+|true|false)$/.test(value) && !hasTrait(name, 'freeText') ? value : SET;
    if (hasTrait(name, 'clusterKeyFile')) {
      // Each key's own fingerprint stays the same throughout a rotation.
      const own = readRandomKey(value);
      return own === undefined ? SET : fingerprint(own, 'cluster key', []);
    }
    const text = hasTrait(name, 'secretFile') ? secretOf(value, MQTT_PASSWORD)?.text : value;
    return text === undefined ? SET : fingerprint(key, `line ${name}`, [text]);
  };
  const settings = new Settings(config.file, config.fileText?.reveal() ?? '', new Findings());
  const lines = [...settings.entries()].filter(([name]) => isCompared(name));
  return Object.fromEntries(lines.map(([name, { value }]) => [name, print(name, value)]));
}

function readRandomKey(file: string | undefined): Uint8Array | undefined {
  const secret = file === undefined ? undefined : secretOf(file, CLUSTER_KEY);
  return secret === undefined || secret.isGuessable ? undefined : Buffer.from(secret.text);
}

function secretOf(file: string, kind: SecretFile): Secret | undefined {
  try {
    return readSecret(file, kind);
  } catch (error) {
    if (error instanceof SecretFileError) return undefined;
    throw error;
  }
}
