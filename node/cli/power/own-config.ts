/**
 * The configuration of this board's peer, for a command that takes the peer's user or root. Another
 * user is told so here, whichever file he may not read first: his configuration has no mistake.
 */
import { loadConfigFile } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { decodeWritten, readWrittenBytes } from '../../config/written-text.ts';
import { errorCode } from '../../core/system-error.ts';

/** Names the file and the remedy. */
export class NotAllowedError extends Error {
  override readonly name = 'NotAllowedError';

  constructor(file: string) {
    super(`${file} may not be opened by this user; try it with sudo`);
  }
}

/** Throws a NotAllowedError, or a ConfigError. */
export function loadOwnConfig(file: string): PeerConfig {
  return loadConfigFile(file, { readText }).config;
}

function readText(file: string): string | undefined {
  try {
    return decodeWritten(readWrittenBytes(file)).text;
  } catch (error) {
    if (errorCode(error) === 'EACCES') throw new NotAllowedError(file);
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
