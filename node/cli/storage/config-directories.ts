/**
 * The directories that a zoo.cfg names, ZooKeeper's or a peer's. All other keys are ignored: a file
 * with errors that would stop a server still names its directories.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ConfigError } from '../../config/config-error.ts';
import { parseProperties } from '../../config/properties.ts';
import { decodeWritten } from '../../config/written-text.ts';
import { explainDirectoryError } from '../../log/errors.ts';
import type { PicketDirectories } from './picket-data.ts';

/** A longer file is no configuration, but perhaps a log. */
const CONFIG_BYTES_MAX = 1024 * 1024;

/** The directories as they are written in the file. */
export interface NamedDirectories {
  readonly dataDir: string;
  readonly dataLogDir: string | undefined;
}

export function isFile(name: string): boolean {
  try {
    return fs.statSync(name, { throwIfNoEntry: false })?.isFile() === true;
  } catch (error) {
    throw explainDirectoryError(error, name);
  }
}

/** Throws ConfigError when the file sets no dataDir. */
export function directoriesIn(file: string): NamedDirectories {
  const values = valuesIn(file);
  const dataDir = values.get('dataDir') ?? '';
  if (dataDir !== '') return { dataDir, dataLogDir: values.get('dataLogDir') || undefined };
  const message = 'is not set; name the zoo.cfg of the server, or the directory of its data';
  throw new ConfigError([{ ...NOWHERE, file, key: 'dataDir', message }]);
}

/** Whether `place` is the zoo.cfg of an ensemble, and neither a standalone one nor a directory. */
export function listsServers(place: string): boolean {
  const keys = isFile(place) ? [...valuesIn(place).keys()] : [];
  const servers = keys.filter((key) => key.startsWith('server.'));
  return servers.length > 1 || keys.includes('dynamicConfigFile');
}

function valuesIn(file: string): Map<string, string> {
  if (fs.statSync(file).size > CONFIG_BYTES_MAX) return new Map();
  const { entries } = parseProperties(decodeWritten(fs.readFileSync(file)).text);
  return new Map(entries.map(({ key, value }) => [key, value]));
}

/** The place of a problem that is in no line of the file. */
const NOWHERE = { line: undefined, key: 'file', value: undefined };

/**
 * The directories of a peer or, for an export, of a server. `place` is its zoo.cfg or its dataDir.
 */
export function picketDirectoriesOf(place: string, logDir: string | undefined): PicketDirectories {
  const isConfig = isFile(place);
  // Otherwise the data would go into a new directory with that name.
  if (!isConfig && place.endsWith('.cfg') && !fs.existsSync(place)) {
    const message = 'does not exist; name an existing zoo.cfg, or a directory';
    throw new ConfigError([{ ...NOWHERE, file: place, message }]);
  }
  const named = isConfig ? directoriesIn(place) : { dataDir: place, dataLogDir: undefined };
  const dataDir = path.resolve(named.dataDir);
  return { dataDir, dataLogDir: path.resolve(logDir ?? named.dataLogDir ?? dataDir) };
}
