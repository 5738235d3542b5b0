/** The interface between `picket backup` and its transports: the local socket and HTTP. */

import type { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';

/** Both methods may throw, which ends the download. */
export interface BackupSink {
  /** Announces the size, if the server reports it. */
  expect(bytes: number): void;
  write(data: Uint8Array): void;
}

export interface BackupSource {
  download(sink: BackupSink): Promise<void>;
  /** Reports a verified backup to the server, for its metric. */
  record?(isExternal: boolean): Promise<void>;
}

/** Idle timeout. It is long because the server first walks the whole tree to compute the size. */
export const IDLE_TIMEOUT_MS = 120_000;

/** A transient failure, for example during an election. `--wait` retries these. */
export class UnavailableError extends CommandError {
  constructor(exitCode: ExitCode, problem: string, remedy = 'No backup was written') {
    super(problem, exitCode, remedy);
  }
}
