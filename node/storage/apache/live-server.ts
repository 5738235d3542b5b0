/**
 * Detects a server that is still writing to a data directory, because a copy would miss its later
 * writes. The files do not show this, so we search /proc for open descriptors.
 */
import fs from 'node:fs';
import path from 'node:path';
import { listOrEmpty } from '../../common/formats/optional-files.ts';
import type { ApacheFiles } from './files.ts';

/** The pid of a process that has a log open for writing, or null if this user can see none. */
export function findWriterPid({ logs }: ApacheFiles): number | null {
  const files = new Set(logs.map((log) => fs.realpathSync(log.path)));
  for (const name of files.size === 0 ? [] : listOrEmpty('/proc')) {
    if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
    const descriptors = path.join('/proc', name, 'fd');
    for (const descriptor of listOrEmpty(descriptors)) {
      if (files.has(readWritablePath(path.join(descriptors, descriptor)))) return Number(name);
    }
  }
  return null;
}

/** The path behind a descriptor, or an empty string if it is not open for writing. */
function readWritablePath(descriptor: string): string {
  try {
    const isWritable = (fs.lstatSync(descriptor).mode & fs.constants.S_IWUSR) !== 0;
    return isWritable ? fs.readlinkSync(descriptor) : '';
  } catch {
    return '';
  }
}
