/**
 * Locates a ZooKeeper server's data from its zoo.cfg or from directories on the command line, and
 * suggests other locations when files are missing.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ApacheDataMissingError } from '../../apache/errors.ts';
import {
  isApacheLog,
  isApacheSnapshot,
  listOrEmpty,
  stripVersionDirectory,
  VERSION_DIRECTORY,
} from '../../apache/files.ts';
import { ConfigError } from '../../config/config-error.ts';
import type { Zxid } from '../../core/zxid.ts';
import { directoriesIn, isFile, type NamedDirectories } from './config-directories.ts';

export interface ApacheSource {
  readonly dataDir: string;
  /** Undefined if the log directory is unknown. */
  readonly dataLogDir: string | undefined;
}

/** `source` is a zoo.cfg or a dataDir. Throws ConfigError. */
export function apacheSourceOf(source: string, logDir: string | undefined): ApacheSource {
  if (!isFile(source)) return { dataDir: stripVersionDirectory(source), dataLogDir: logDir };
  const file = path.resolve(source);
  const named = directoriesIn(file);
  const [found, ...others] = resolvedFrom(file, named);
  if (found !== undefined && others.length === 0) {
    return { dataDir: found.dataDir, dataLogDir: logDir ?? found.dataLogDir };
  }
  const places = [found, ...others].map((it) => it?.dataDir).join(' and ');
  const message =
    found === undefined
      ? `is relative to the server's working directory, and no ${VERSION_DIRECTORY} was found ` +
        `from ${basesOf(file).join(', ')}; specify the directory instead of this file`
      : `is relative to the server's working directory, and ${places} contain data; specify ` +
        'one of them';
  const value = named.dataDir;
  throw new ConfigError([{ file, line: undefined, key: 'dataDir', value, message }]);
}

/** The server's possible working directories. `conf` is usually next to `bin` and `data`. */
function basesOf(file: string): string[] {
  const beside = path.dirname(file);
  return [...new Set([process.cwd(), beside, path.dirname(beside), path.parse(file).root])];
}

/** Resolves the directories to absolute paths, once for each base under which they have data. */
function resolvedFrom(
  file: string,
  { dataDir, dataLogDir = dataDir }: NamedDirectories,
): { readonly dataDir: string; readonly dataLogDir: string }[] {
  const all = basesOf(file).map((base) => ({
    dataDir: path.resolve(base, dataDir),
    dataLogDir: path.resolve(base, dataLogDir),
  }));
  if (path.isAbsolute(dataDir) && path.isAbsolute(dataLogDir)) return all.slice(0, 1);
  return all.filter((it) =>
    [it.dataDir, it.dataLogDir].every((directory) =>
      fs.existsSync(path.join(directory, VERSION_DIRECTORY)),
    ),
  );
}

/** Default zoo.cfg paths of Debian, the ZooKeeper tarball, its container image and the BSDs. */
const DEFAULT_CONFIGS = [
  '/etc/zookeeper/conf/zoo.cfg',
  '/etc/zookeeper/zoo.cfg',
  '/opt/zookeeper/conf/zoo.cfg',
  '/conf/zoo.cfg',
  '/usr/local/etc/zookeeper/zoo.cfg',
];

const HINTS_MAX = 3;

/** Adds possible locations of the missing files to the error. The files there are not read. */
export function withLocationHints(
  error: ApacheDataMissingError,
  { dataDir }: ApacheSource,
): ApacheDataMissingError {
  const configs = configsOf(dataDir);
  const hints = configs.map((it) => `${it.file} sets dataLogDir to ${it.dataLogDir}`);
  const isWanted = error.missing === 'log' ? isApacheLog : isApacheSnapshot;
  for (const directory of nearbyDirectories(dataDir)) {
    const isHinted = configs.some((it) => it.dataLogDir === directory);
    if (isHinted || !filesOf(directory).some(isWanted)) continue;
    hints.push(`${directory} contains a ${error.missing}`);
  }
  if (hints.length === 0) return error;
  const { missing, problem, remedy } = error;
  const hintText = hints.slice(0, HINTS_MAX).join('; ');
  return new ApacheDataMissingError(missing, `${problem}. ${hintText}`, remedy);
}

/**
 * Throws ApacheDataMissingError if a zoo.cfg pairs this dataDir with a separate dataLogDir that has
 * a log starting after `lastZxid`. This check is needed when only a directory was specified,
 * because its files do not reveal such a log.
 */
export function expectNoLogElsewhere(dataDir: string, lastZxid: Zxid): void {
  for (const { file, dataLogDir } of configsOf(dataDir)) {
    const later = filesOf(dataLogDir).find(
      (name) => isApacheLog(name) && Number.parseInt(name.slice('log.'.length), 16) > lastZxid,
    );
    if (later === undefined) continue;
    throw new ApacheDataMissingError(
      'log',
      `${file} sets this server's dataLogDir to ${dataLogDir}, where ${later} is newer than ` +
        'all data here',
      'Import that zoo.cfg, or specify the directory with --log-dir',
    );
  }
}

interface Config {
  readonly file: string;
  readonly dataLogDir: string;
}

/** Finds each zoo.cfg near `dataDir` or at a default path that pairs it with a separate log. */
function configsOf(dataDir: string): Config[] {
  const home = realPath(dataDir);
  const near = [home, path.dirname(home)].flatMap((directory) =>
    ['zoo.cfg', 'conf/zoo.cfg'].map((name) => path.join(directory, name)),
  );
  const found: Config[] = [];
  for (const file of new Set([...near, ...DEFAULT_CONFIGS])) {
    try {
      if (!isFile(file)) continue;
      for (const named of resolvedFrom(file, directoriesIn(file))) {
        const isOther = realPath(named.dataLogDir) !== home;
        if (realPath(named.dataDir) === home && isOther) found.push({ file, ...named });
      }
    } catch {
      // Skip files that are unreadable or are not configurations.
    }
  }
  return found;
}

function realPath(name: string): string {
  try {
    return fs.realpathSync(name);
  } catch {
    return path.resolve(name);
  }
}

/** The subdirectories and siblings of `dataDir`. */
function nearbyDirectories(dataDir: string): string[] {
  const home = realPath(dataDir);
  return [home, path.dirname(home)]
    .flatMap((parent) => listOrEmpty(parent).map((name) => path.join(parent, name)))
    .filter((directory) => directory !== home && path.basename(directory) !== VERSION_DIRECTORY);
}

function filesOf(directory: string): string[] {
  return listOrEmpty(path.join(directory, VERSION_DIRECTORY));
}
