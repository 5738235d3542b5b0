/**
 * Reads the directories from a ZooKeeper or Picket zoo.cfg. All other keys are ignored, so this
 * also works on a file that a server would reject.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ConfigError, WHOLE_FILE_KEY } from '../../common/config/config-error.ts';
import { detectNearMiss } from '../../common/config/near-misses.ts';
import { type Property, parseProperties } from '../../common/config/properties.ts';
import { decodeFile, TextFileError } from '../../common/config/text-file.ts';
import { explainDirectoryError } from '../log/errors.ts';
import type { DataDirs } from '../log/layout.ts';

/** A larger file is not a configuration; it may be a log. */
const CONFIG_BYTES_MAX = 1024 * 1024;

/** The directories as written in the file. */
export interface ConfiguredDirectories {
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
export function readConfiguredDirectories(file: string): ConfiguredDirectories {
  const values = readProperties(file);
  const dataDir = values.get('dataDir')?.value ?? '';
  if (dataDir !== '') return { dataDir, dataLogDir: values.get('dataLogDir')?.value || undefined };
  const message = "is not set; specify the server's zoo.cfg or its data directory";
  throw new ConfigError([{ ...WHOLE_FILE, file, key: 'dataDir', message }]);
}

/** Throws ConfigError if a directory that `isSuspect` has a likely mistake, such as quotes. */
export function refuseNearMisses(
  file: string,
  isSuspect: (directory: string, key: string) => boolean,
): void {
  const problems = [...readProperties(file).values()].flatMap((entry) => {
    const { key, value, line } = entry;
    const message = /^data(Log)?Dir$/.test(key) ? detectNearMiss(entry) : undefined;
    return message && isSuspect(value, key) ? { file, line, key, value, message } : [];
  });
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Whether `location` is an ensemble's zoo.cfg, as opposed to a standalone one or a directory. */
export function listsServers(location: string): boolean {
  const keys = isFile(location) ? [...readProperties(location).keys()] : [];
  const servers = keys.filter((key) => key.startsWith('server.'));
  return servers.length > 1 || keys.includes('dynamicConfigFile');
}

function readProperties(file: string): Map<string, Property> {
  if (fs.statSync(file).size > CONFIG_BYTES_MAX) return new Map();
  try {
    const { entries } = parseProperties(decodeFile(file, fs.readFileSync(file)));
    return new Map(entries.map((it) => [it.key, it]));
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new ConfigError([{ ...WHOLE_FILE, file, message: error.reason }]);
  }
}

/** Location of a problem that concerns the whole file. */
const WHOLE_FILE = { line: undefined, key: WHOLE_FILE_KEY, value: undefined };

/** Resolves the directories of a server or an export target from a zoo.cfg or a dataDir. */
export function resolvePicketDirectories(location: string, logDir: string | undefined): DataDirs {
  const isConfig = isFile(location);
  // Reject a missing .cfg file, or the data would be written to a new directory with that name.
  if (!isConfig && location.endsWith('.cfg') && !fs.existsSync(location)) {
    const message = 'does not exist; specify an existing zoo.cfg or a directory';
    throw new ConfigError([{ ...WHOLE_FILE, file: location, message }]);
  }
  const configured = isConfig
    ? readConfiguredDirectories(location)
    : { dataDir: location, dataLogDir: undefined };
  // A quoted path is relative, so the data would end up below the current directory.
  const isStray = (directory: string, key: string): boolean =>
    !(path.isAbsolute(directory) || fs.existsSync(directory) || (key === 'dataLogDir' && logDir));
  if (isConfig) refuseNearMisses(location, isStray);
  const dataDir = path.resolve(configured.dataDir);
  return { dataDir, dataLogDir: path.resolve(logDir ?? configured.dataLogDir ?? dataDir) };
}
