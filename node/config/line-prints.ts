/**
 * Fingerprints of the lines of a zoo.cfg, with which `picket config` and `picket check` compare a
 * file with what running servers have read. `brds` reports them to any caller, so they are keyed
 * like those of private-settings.ts.
 */
import { SET, type SharedSettings } from './config-text.ts';
import { findKnownKey } from './keys/known-keys.ts';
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

/** These name a file with a secret, which counts instead of the name. */
export const SECRET_FILE_KEY = /^picket\.mqtt\.(password|login)File$|\.passwordPath$/;
/** These may change while the server runs. */
export const MEMBER_LINE_KEY = /^(server|group|weight|picket\.domain|picket\.power)\./;
const CLUSTER_KEY_FILE = /^picket\.cluster\.\w+File$/;
const TEXT_KEY = /password|user|name|topic|prefix|config$|context$/i;

/** Without a key to conceal them, only numbers and switches are shown, and other values as SET. */
export function linePrints(config: PeerConfig): SharedSettings {
  const key = readRandomKey(config.clusterKeyFile);
  const print = (name: string, value: string): string => {
    if (key === undefined)
      return /^(-?\d+|true|false)$/.test(value) && !TEXT_KEY.test(name) ? value : SET;
    if (CLUSTER_KEY_FILE.test(name)) {
      // Each key's own fingerprint stays the same throughout a rotation.
      const own = readRandomKey(value);
      return own === undefined ? SET : fingerprint(own, 'cluster key', []);
    }
    const text = SECRET_FILE_KEY.test(name) ? secretOf(value, MQTT_PASSWORD)?.text : value;
    return text === undefined ? SET : fingerprint(key, `line ${name}`, [text]);
  };
  const settings = new Settings(config.file, config.fileText?.reveal() ?? '', new Findings());
  const lines = [...settings.entries()].filter(([name]) => isCompared(name));
  return Object.fromEntries(lines.map(([name, { value }]) => [name, print(name, value)]));
}

export function isCompared(key: string): boolean {
  const isSupported = /^[\w.]{1,80}$/.test(key) && findKnownKey(key)?.status === 'supported';
  return isSupported && !MEMBER_LINE_KEY.test(key);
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
