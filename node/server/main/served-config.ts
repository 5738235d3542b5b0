/**
 * Records that a server has served with a zoo.cfg whose change by `picket config` is unfinished, so
 * that no later command undoes it. The server may not write beside zoo.cfg, so this is in dataDir.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { readOrEmpty } from '../../common/formats/optional-files.ts';
import type { Cancel } from '../../core/clock.ts';
import { SERVED_CONFIG_FILE_NAME } from '../../storage/log/layout.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';

const POLL_MS = 100;

/** Call once all ports are open. */
export function recordServedConfig(runtime: PeerRuntime): Cancel {
  const { config } = runtime;
  const timer = setInterval(() => {
    const isUnfinished = fs.existsSync(undoFileOf(config.file));
    if (isUnfinished && runtime.role === 'looking') return;
    clearInterval(timer);
    // After a failed write, the change merely stays unfinished.
    if (isUnfinished)
      fs.writeFile(servedFileOf(config), hashOf(config), { mode: 0o600, flush: true }, () => {});
  }, POLL_MS);
  return () => clearInterval(timer);
}

export function hasServed(config: PeerConfig): boolean {
  return readOrEmpty(servedFileOf(config)).trim() === hashOf(config);
}

export function undoFileOf(configFile: string): string {
  return `${configFile}.undo`;
}

export function servedFileOf({ dataDir }: PeerConfig): string {
  return path.join(dataDir, SERVED_CONFIG_FILE_NAME);
}

function hashOf({ fileText }: PeerConfig): string {
  return createHash('sha256')
    .update(fileText?.reveal() ?? '')
    .digest('hex');
}
