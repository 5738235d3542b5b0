/** Errors for Apache ZooKeeper data directories. Each includes a remedy. */
import { StorageError } from '../log/errors.ts';

/** The directory contains no ZooKeeper data, or only part of it. */
export class NotApacheDataError extends StorageError {
  constructor(problem: string, remedy: string) {
    super('NotApacheDataError', problem, remedy);
  }
}

/** Some of the server's data is, or may be, in another directory that the files do not name. */
export class ApacheDataMissingError extends NotApacheDataError {
  readonly missing: 'log' | 'snapshot';

  constructor(missing: 'log' | 'snapshot', problem: string, remedy: string) {
    super(problem, remedy);
    this.missing = missing;
  }
}

export class ServerRunsError extends StorageError {
  constructor(directory: string, pid: number) {
    super(
      'ServerRunsError',
      `process ${pid} is still writing to ${directory}`,
      'Stop that server and the rest of its ensemble first',
    );
  }
}

/** A file is corrupt, or there is a gap between two files. */
export class ApacheDataDamagedError extends StorageError {
  constructor(problem: string, remedy = ANOTHER_SERVER) {
    super('ApacheDataDamagedError', problem, remedy);
  }
}

export const ANOTHER_SERVER = 'Use the data of another server in that ensemble';

/** One snapshot is damaged; an older one may be intact. */
export class ApacheSnapshotDamagedError extends ApacheDataDamagedError {}
