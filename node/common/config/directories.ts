/**
 * Resolves dataDir and dataLogDir to absolute paths. Checks for likely typos and for two pitfalls:
 * a backslash in a .properties file is an escape, and /tmp does not survive a reboot.
 */

import path from 'node:path';
import { findKnownKey } from './keys/known-keys.ts';
import { placeholderHint } from './near-misses.ts';
import type { Settings } from './settings.ts';

export interface Directories {
  readonly dataDir: string;
  readonly dataLogDir: string;
}

/** Directories that are cleaned at boot or held in memory. */
const VOLATILE_PATHS = ['/tmp', '/run', '/var/run', '/dev/shm'];

/** An unescaped backslash that forms a control character, such as \t. */
const CONTROL_ESCAPE = /(?<!\\)(?:\\\\)*\\[tnrf]/;
const DROPPED_BACKSLASH = /(?<!\\)(?:\\\\)*\\[^\\utnrf]/;

export function readDirectories(settings: Settings, isTrial: boolean): Directories {
  const dataDir = readDirectory(settings, 'dataDir', isTrial);
  if (dataDir === undefined && !settings.isInvalid('dataDir')) {
    settings.problem('dataDir', `is not set; ${remedyForDataDir(settings)}`);
  }
  const dataLogDir = readDirectory(settings, 'dataLogDir', isTrial);
  return { dataDir: dataDir ?? '', dataLogDir: dataLogDir ?? dataDir ?? '' };
}

function remedyForDataDir(settings: Settings): string {
  for (const [key, { line }] of settings.entries()) {
    if (!/^\W*data[._-]?dir(?!.*log)/i.test(key) || findKnownKey(key) !== undefined) continue;
    return `line ${line} has ${key}: did you mean dataDir?`;
  }
  return 'specify the data directory, for example dataDir=/var/lib/picket';
}

function readDirectory(settings: Settings, key: string, isTrial: boolean): string | undefined {
  const entry = settings.get(key);
  if (entry === undefined) return undefined;
  const { value, rawValue } = entry;
  if (value === '' || value.includes('\0')) {
    settings.problem(key, 'must name a directory');
    return undefined;
  }
  if (CONTROL_ESCAPE.test(rawValue)) {
    const remedy = slashHint(rawValue);
    settings.problem(key, `${rawValue} has a backslash escape (\\t is a TAB); ${remedy}`);
    return undefined;
  }
  const absolute = path.resolve(value);
  const nearMiss = settings.explain(key);
  if (nearMiss !== undefined) {
    settings.warn(key, `${nearMiss} (as written, the directory is ${absolute})`);
    return absolute;
  }
  if (DROPPED_BACKSLASH.test(rawValue)) {
    settings.warn(key, `is read as ${value}: a backslash is an escape; ${slashHint(rawValue)}`);
  }
  if (absolute !== path.normalize(value).replace(/(?<=.)[\\/]$/, '')) {
    const resolution = `it currently resolves to ${absolute}${placeholderHint(value)}`;
    settings.warn(key, `${value} is relative to the server's working directory; ${resolution}`);
  }
  if (isTrial) return absolute;
  if (VOLATILE_PATHS.some((prefix) => absolute === prefix || absolute.startsWith(`${prefix}/`))) {
    settings.warn(key, `${absolute} is lost on reboot; use a directory like /var/lib/picket`);
  }
  return absolute;
}

function slashHint(rawValue: string): string {
  return `write ${rawValue.replaceAll(/\\+/g, '/')} or double every backslash`;
}
