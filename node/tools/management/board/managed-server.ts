/** What `--manage-services` does to this board's server. Other units, such as timers, stay. */
import fs from 'node:fs';
import process from 'node:process';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { lockDirectories, lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { CommandError } from '../command/command-error.ts';
import { findLocalServer } from './local-server.ts';
import { type Board, resumeServer, stopServer } from './services.ts';
import { SERVER_UNIT } from './systemd.ts';

export const SURVEY_INTERVAL_MS = 500;

/** A command outlives a cut SSH session until the board notices, which can take hours. */
export function refuseEarlierCommand({ dataDir }: PeerConfig): void {
  const pid = lockOwner(dataDir);
  if (typeof pid !== 'number') return;
  const [, name] = /\0(restore|recover)\0/.exec(readOrEmpty(`/proc/${pid}/cmdline`)) ?? [];
  if (name === undefined) return;
  // Both commands are safe to interrupt, and no other signal ends one after Ctrl-Z.
  const kill = `${process.getuid?.() === 0 ? 'sudo ' : ''}kill -KILL ${pid}`;
  throw new CommandError(
    `an earlier ${name} command is still running on this board, as process ${pid}`,
    ExitCode.dataDirInUse,
    `Let it finish, or end it before you repeat this command: ${kill}`,
  );
}

export function stopOwnServer(config: PeerConfig): Promise<void> {
  return stopServer(findBoard(config), [SERVER_UNIT]);
}

export function startOwnServer(config: PeerConfig): Promise<void> {
  return resumeServer(findBoard(config));
}

/** No server starts while `action` runs. Throws DataDirLockedError. */
export async function whileLocked<T>(config: PeerConfig, action: () => Promise<T>): Promise<T> {
  const lock = lockDirectories([config.dataDir, config.dataLogDir].filter(fs.existsSync));
  return await action().finally(() => lock.release());
}

/**
 * How long after the loss of its quorum a client may believe that it holds a lock. A server that is
 * cut off goes on answering its clients for `syncLimit`.
 */
export function lockHoldMs(config: PeerConfig, sessionMs = config.maxSessionTimeoutMs): number {
  return sessionMs + (config.mode === 'standalone' ? 0 : config.syncLimitTicks * config.tickTimeMs);
}

export function describeHold(holdMs: number): string {
  return `Waiting ${Math.ceil(holdMs / 1000)} s, until every client has given up its locks.`;
}

function findBoard({ file }: PeerConfig): Board {
  return { file, server: findLocalServer(readConfig(readConfigText(file), { file }), undefined) };
}
