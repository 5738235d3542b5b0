/** Errors for reading an Apache ZooKeeper data directory. Each message includes a remedy. */
import { StorageError } from '../log/errors.ts';

/** The directory contains no ZooKeeper data, or only part of it. */
export class NotApacheDataError extends StorageError {
  constructor(problem: string, remedy: string) {
    super('NotApacheDataError', problem, remedy);
  }
}

/** A log or snapshot is missing. It may be in a separate dataLogDir or dataDir. */
export class ApacheDataMissingError extends NotApacheDataError {
  readonly missing: 'log' | 'snapshot';

  constructor(missing: 'log' | 'snapshot', problem: string, remedy: string) {
    super(problem, remedy);
    this.missing = missing;
  }
}

/** A running ZooKeeper server is still writing to the directory. */
export class ApacheDataInUseError extends StorageError {
  constructor(directory: string, pid: number) {
    super(
      'ApacheDataInUseError',
      `process ${pid} is still writing to ${directory}`,
      'Stop that server and the rest of its ensemble first',
    );
  }
}

/** A file is corrupt, or there is a gap between two files. */
export class ApacheDataDamagedError extends StorageError {
  constructor(problem: string, remedy = OTHER_SERVER_REMEDY) {
    super('ApacheDataDamagedError', problem, remedy);
  }
}

export const OTHER_SERVER_REMEDY = 'Use the data of another server in that ensemble';

/** One snapshot is damaged. The caller falls back to an older one. */
export class ApacheSnapshotDamagedError extends ApacheDataDamagedError {}
