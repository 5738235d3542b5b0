/**
 * Loads the local server's configuration for a command that must run as the server's user or root.
 * Any other user gets a permission error for the first unreadable file, not a configuration error.
 */
import { loadConfigFile } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { readFileBytes } from '../../../common/config/text-file.ts';
import { errorCode } from '../../../core/system-error.ts';

export class PermissionDeniedError extends Error {
  override readonly name = 'PermissionDeniedError';

  constructor(file: string) {
    super(`permission denied for ${file}; try again with sudo`);
  }
}

/** Throws a PermissionDeniedError, or a ConfigError. */
export function loadLocalConfig(file: string): PeerConfig {
  return loadConfigFile(file, { readText }).config;
}

function readText(file: string): Buffer | undefined {
  try {
    return readFileBytes(file);
  } catch (error) {
    if (errorCode(error) === 'EACCES') throw new PermissionDeniedError(file);
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
