/**
 * The process's open file limit and the share of it that clients may use. A server that cannot open
 * its next journal segment must stop, so clients are refused before that happens.
 */
import fs from 'node:fs';
import os from 'node:os';

/** The soft limit (RLIMIT_NOFILE); null if it is unknown or unlimited. */
export function openFilesMax(): number | null {
  if (os.platform() !== 'linux') return null;
  const limits = fs.readFileSync('/proc/self/limits', 'utf8');
  const limit = /^Max open files\s+(\d+)/m.exec(limits);
  return limit === null ? null : Number(limit[1]);
}

/** Descriptors for connections: `limit` minus `reserved`, but at least a quarter of `limit`. */
export function computeConnectionLimit(limit: number | null, reserved: number): number {
  if (limit === null) return Number.POSITIVE_INFINITY;
  return limit - Math.min(reserved, Math.floor((limit * 3) / 4));
}
