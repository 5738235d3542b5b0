/** What `picket backup` needs from the way that it reaches a server. */
import type { ExitCode } from '../../runtime/exit-codes.ts';
import { ToolError } from '../storage/tool-errors.ts';

/** Both methods may throw, which ends the download. */
export interface BackupSink {
  /** Announces the size, if the server reports it. */
  expect(bytes: number): void;
  write(data: Uint8Array): void;
}

export interface BackupSource {
  download(sink: BackupSink): Promise<void>;
  /** Reports a verified backup to the server, for its metric. */
  record?(): Promise<void>;
}

/** How long a server may send nothing. It first walks the whole tree to determine the size. */
export const IDLE_TIMEOUT_MS = 120_000;

/** A failure that may pass by itself, such as an election. */
export class UnavailableError extends ToolError {
  constructor(exitCode: ExitCode, problem: string, remedy = 'No backup was written') {
    super(exitCode, problem, remedy);
  }
}
