/**
 * Lists the files of an Apache ZooKeeper data directory. dataDir/version-2 has the snapshots and
 * two epoch files; dataLogDir/version-2 has the logs. The number in a file name is hexadecimal: the
 * first zxid of a log, or the last zxid before a snapshot was started.
 */

import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import { EPOCH_MAX, epochOf, type Zxid } from '../../core/zxid.ts';
import { explainDirectoryError } from '../log/errors.ts';
import { MY_ID_FILE_NAME, VERSION_DIRECTORY } from '../log/layout.ts';
import { ApacheDataDamagedError, NotApacheDataError } from './errors.ts';

export interface ApacheFile {
  readonly path: string;
  readonly zxid: Zxid;
  readonly bytes: number;
}

export interface ApacheFiles {
  readonly snapshotDirectory: string;
  readonly logDirectory: string;
  /** Newest first. */
  readonly snapshots: readonly ApacheFile[];
  /** Oldest first. */
  readonly logs: readonly ApacheFile[];
  /** Null if the server was never in an ensemble. */
  readonly acceptedEpoch: number | null;
  readonly currentEpoch: number | null;
  /** The id in `myid`; null if that file is missing. */
  readonly sid: number | null;
}

const SOURCE_REMEDY = "Specify the server's zoo.cfg or dataDir, and check that its disk is mounted";

const SNAPSHOT = /^snapshot\.([0-9a-f]{1,16})(?:\.gz|\.snappy)?$/;
const LOG = /^log\.([0-9a-f]{1,16})$/;

/** `dataLogDir` defaults to `dataDir`. Either path may end in `version-2`. */
export function findApacheFiles(dataDir: string, dataLogDir = dataDir): ApacheFiles {
  const base = stripVersionDirectory(dataDir);
  const snapshotDirectory = findVersionDirectory(base);
  const snapshots = listMatchingFiles(snapshotDirectory, SNAPSHOT).reverse();
  const logDirectory = findVersionDirectory(stripVersionDirectory(dataLogDir));
  const logs = listMatchingFiles(logDirectory, LOG);
  if (snapshots.length + logs.length === 0) {
    throw new NotApacheDataError(
      `${snapshotDirectory} contains no ZooKeeper snapshot or log`,
      SOURCE_REMEDY,
    );
  }
  return {
    snapshotDirectory,
    logDirectory,
    snapshots,
    logs,
    acceptedEpoch: readEpoch(snapshotDirectory, 'acceptedEpoch'),
    currentEpoch: readEpoch(snapshotDirectory, 'currentEpoch'),
    sid: readSid(base),
  };
}

export function isApacheSnapshot(name: string): boolean {
  return SNAPSHOT.test(name);
}

export function isApacheLog(name: string): boolean {
  return LOG.test(name);
}

export function stripVersionDirectory(directory: string): string {
  const absolute = path.resolve(directory);
  return path.basename(absolute) === VERSION_DIRECTORY ? path.dirname(absolute) : absolute;
}

function findVersionDirectory(base: string): string {
  const directory = path.join(base, VERSION_DIRECTORY);
  if (exists(directory)) return directory;
  // A backup may contain the files without the `version-2` directory.
  if (exists(base) && listFiles(base).some((it) => isApacheSnapshot(it) || isApacheLog(it))) {
    return base;
  }
  const problem = exists(base)
    ? `${base} is not a ZooKeeper data directory: it has no ${VERSION_DIRECTORY}`
    : `${base} does not exist`;
  throw new NotApacheDataError(problem, SOURCE_REMEDY);
}

/** Throws if access is denied, so that this is not reported as a missing file. */
function exists(file: string): boolean {
  try {
    fs.statSync(file);
    return true;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return false;
    throw explainDirectoryError(error, file);
  }
}

/** Sorted by zxid, lowest first. */
function listMatchingFiles(directory: string, pattern: RegExp): ApacheFile[] {
  const files: ApacheFile[] = [];
  for (const name of listFiles(directory)) {
    const digits = pattern.exec(name)?.[1];
    if (digits === undefined) continue;
    const file = path.join(directory, name);
    const zxid = Number.parseInt(digits, 16);
    if (epochOf(zxid) > EPOCH_MAX) {
      throw new ApacheDataDamagedError(
        `${file} has epoch ${epochOf(zxid)}, but Picket's highest epoch is ${EPOCH_MAX}`,
        'Copy the znodes with a client instead',
      );
    }
    files.push({ path: file, zxid, bytes: fs.statSync(file).size });
  }
  return files.sort((a, b) => a.zxid - b.zxid);
}

function listFiles(directory: string): string[] {
  try {
    return fs.readdirSync(directory);
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
}

function readEpoch(directory: string, name: string): number | null {
  const file = path.join(directory, name);
  const text = readText(file)?.trim();
  if (text === undefined) return null;
  const epoch = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (epoch <= EPOCH_MAX) return epoch;
  throw new ApacheDataDamagedError(`${file} does not contain an epoch from 0 to ${EPOCH_MAX}`);
}

function readSid(base: string): number | null {
  const text = readText(path.join(base, MY_ID_FILE_NAME))?.trim() ?? '';
  return /^\d{1,3}$/.test(text) ? Number(text) : null;
}

function readText(file: string): string | undefined {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
