/** What `--manage-services` does to this board's server. Other units, such as timers, stay. */
import fs from 'node:fs';
import { readConfig, readConfigText } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { lockDirectories } from '../../log/lock/lock-file.ts';
import { findLocalServer } from './local-server.ts';
import { type Board, resumeServer, stopServer } from './services.ts';
import { SERVER_UNIT } from './systemd.ts';

export const SURVEY_INTERVAL_MS = 500;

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
