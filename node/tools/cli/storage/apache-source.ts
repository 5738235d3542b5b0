/**
 * Locates a ZooKeeper server's data from its zoo.cfg or from directories on the command line, and
 * suggests other locations when files are missing.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ConfigError } from '../../../common/config/config-error.ts';
import { DEFAULT_CONFIGS } from '../../../common/config/jvm/installation.ts';
import { listOrEmpty, realPath } from '../../../common/formats/optional-files.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { ApacheDataMissingError } from '../../../storage/apache/errors.ts';
import {
  isApacheLog,
  isApacheSnapshot,
  stripVersionDirectory,
} from '../../../storage/apache/files.ts';
import { VERSION_DIRECTORY } from '../../../storage/log/layout.ts';
import {
  type ConfiguredDirectories,
  isFile,
  readConfiguredDirectories,
  refuseNearMisses,
} from '../../../storage/offline/config-directories.ts';

export interface ApacheSource {
  readonly dataDir: string;
  /** Undefined if the log directory is unknown. */
  readonly dataLogDir: string | undefined;
}

/** `source` is a zoo.cfg or a dataDir. Throws ConfigError. */
export function resolveApacheSource(source: string, logDir: string | undefined): ApacheSource {
  if (!isFile(source)) return { dataDir: stripVersionDirectory(source), dataLogDir: logDir };
  const file = path.resolve(source);
  const configured = readConfiguredDirectories(file);
  const isMissing = (directory: string): boolean =>
    !listBaseDirectories(file).some((base) => fs.existsSync(path.resolve(base, directory)));
  refuseNearMisses(file, (it, key) => isMissing(it) && (key === 'dataDir' || logDir === undefined));
  const [found, ...others] = resolveDirectories(file, configured);
  if (found !== undefined && others.length === 0) {
    return { dataDir: found.dataDir, dataLogDir: logDir ?? found.dataLogDir };
  }
  const candidates = [found, ...others].map((it) => it?.dataDir).join(' and ');
  const message =
    found === undefined
      ? `is relative to the server's working directory, and no ${VERSION_DIRECTORY} was found ` +
        `from ${listBaseDirectories(file).join(', ')}; specify the directory instead of this file`
      : `is relative to the server's working directory, and ${candidates} contain data; specify ` +
        'one of them';
  const value = configured.dataDir;
  throw new ConfigError([{ file, line: undefined, key: 'dataDir', value, message }]);
}

/** The server's possible working directories. `conf` is usually next to `bin` and `data`. */
function listBaseDirectories(file: string): string[] {
  const configDir = path.dirname(file);
  return [...new Set([process.cwd(), configDir, path.dirname(configDir), path.parse(file).root])];
}

/** Tries relative paths against each possible working directory, and keeps those that have data. */
function resolveDirectories(
  file: string,
  { dataDir, dataLogDir = dataDir }: ConfiguredDirectories,
): { readonly dataDir: string; readonly dataLogDir: string }[] {
  const all = listBaseDirectories(file).map((base) => ({
    dataDir: path.resolve(base, dataDir),
    dataLogDir: path.resolve(base, dataLogDir),
  }));
  if (path.isAbsolute(dataDir) && path.isAbsolute(dataLogDir)) return all.slice(0, 1);
  return all.filter((it) =>
    [it.dataDir, it.dataLogDir].every((dir) => fs.existsSync(path.join(dir, VERSION_DIRECTORY))),
  );
}

const HINTS_MAX = 3;

/** Adds possible locations of the missing files to the error. The files there are not read. */
export function withLocationHints(
  error: ApacheDataMissingError,
  { dataDir }: ApacheSource,
): ApacheDataMissingError {
  const configs = findConfigs(dataDir);
  const hints = configs.map((it) => `${it.file} sets dataLogDir to ${it.dataLogDir}`);
  const matchesMissing = error.missing === 'log' ? isApacheLog : isApacheSnapshot;
  for (const directory of listNearbyDirectories(dataDir)) {
    const isHinted = configs.some((it) => it.dataLogDir === directory);
    if (isHinted || !listApacheFiles(directory).some(matchesMissing)) continue;
    hints.push(`${directory} contains a ${error.missing}`);
  }
  if (hints.length === 0) return error;
  const { missing, problem, remedy } = error;
  const hintText = hints.slice(0, HINTS_MAX).join('; ');
  return new ApacheDataMissingError(missing, `${problem}. ${hintText}`, remedy);
}

/**
 * Throws ApacheDataMissingError if a zoo.cfg pairs this dataDir with a separate dataLogDir that has
 * a log starting after `lastZxid`. If the user specified only a directory, nothing in it points to
 * that log, so an import would silently lose the newer transactions.
 */
export function expectNoLogElsewhere(dataDir: string, lastZxid: Zxid): void {
  for (const { file, dataLogDir } of findConfigs(dataDir)) {
    const newerLog = listApacheFiles(dataLogDir).find(
      (name) => isApacheLog(name) && Number.parseInt(name.slice('log.'.length), 16) > lastZxid,
    );
    if (newerLog === undefined) continue;
    throw new ApacheDataMissingError(
      'log',
      `${file} sets this server's dataLogDir to ${dataLogDir}, where ${newerLog} is newer than ` +
        'all data here',
      'Import that zoo.cfg, or specify the directory with --log-dir',
    );
  }
}

interface Config {
  readonly file: string;
  readonly dataLogDir: string;
}

/** Finds nearby and default zoo.cfg files that set this `dataDir` and a separate dataLogDir. */
function findConfigs(dataDir: string): Config[] {
  const realDataDir = realPath(dataDir) ?? path.resolve(dataDir);
  const nearbyFiles = [realDataDir, path.dirname(realDataDir)].flatMap((directory) =>
    ['zoo.cfg', 'conf/zoo.cfg'].map((name) => path.join(directory, name)),
  );
  const found: Config[] = [];
  for (const file of new Set([...nearbyFiles, ...DEFAULT_CONFIGS])) {
    try {
      if (!isFile(file)) continue;
      for (const configured of resolveDirectories(file, readConfiguredDirectories(file))) {
        const hasSeparateLog = realPath(configured.dataLogDir) !== realDataDir;
        if (realPath(configured.dataDir) === realDataDir && hasSeparateLog)
          found.push({ file, ...configured });
      }
    } catch {
      // Skip files that are unreadable or are not configurations.
    }
  }
  return found;
}

/** The subdirectories and siblings of `dataDir`. */
function listNearbyDirectories(dataDir: string): string[] {
  const realDataDir = realPath(dataDir) ?? path.resolve(dataDir);
  return [realDataDir, path.dirname(realDataDir)]
    .flatMap((parent) => listOrEmpty(parent).map((name) => path.join(parent, name)))
    .filter((it) => it !== realDataDir && path.basename(it) !== VERSION_DIRECTORY);
}

function listApacheFiles(directory: string): string[] {
  return listOrEmpty(path.join(directory, VERSION_DIRECTORY));
}
